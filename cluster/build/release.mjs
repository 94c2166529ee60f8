/** Records the version and Git commit of a build, because an installed package ships without the repository. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Placeholder that `git archive` and GitHub's source archives replace with the commit hash. */
const EXPORTED = '$Format:%H$';

/** Writes dist/package/release.json below `target` for the sources in `root`, unless the file is up to date. */
export function writeRelease(root, target = root) {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const commit = commitOf(root);
  const text = `${JSON.stringify({ version: commit === undefined ? version : `${version}+${commit}` })}\n`;
  const path = join(target, 'dist', 'package', 'release.json');
  if (!existsSync(path) || readFileSync(path, 'utf8') !== text) writeFileSync(path, text);
}

function commitOf(root) {
  if (!EXPORTED.startsWith('$')) return EXPORTED.slice(0, 9);
  const git = (...args) => spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  const { status, stdout } = git('rev-parse', '--show-prefix', '--short=9', 'HEAD');
  const [prefix, commit] = (stdout ?? '').split('\n');
  // A non-empty prefix means that this tree is inside another repository, whose commit would be the wrong one.
  if (status !== 0 || prefix !== '') return undefined;
  const isChanged = git('diff', '--quiet', 'HEAD', '--', 'src', 'cli', 'cluster').status === 1;
  return isChanged ? `${commit}-changed` : commit;
}
