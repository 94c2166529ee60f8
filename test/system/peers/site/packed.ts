import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { shell } from '../../../support/shell.ts';
import { ROOT } from '../../manual/pages.ts';

/** Writes the package as `kvorum.tgz` into a directory, with all its dependencies bundled, so that npm downloads nothing. */
export async function packInto(directory: string): Promise<void> {
  const name = await shell(
    'npm',
    'pack',
    '--silent',
    '--ignore-scripts',
    ROOT,
    '--pack-destination',
    directory,
  );
  const packed = join(directory, name.trim());
  await shell('tar', '-xzf', packed, '-C', directory);
  rmSync(packed);
  const files = join(directory, 'package');
  const scope = ['--prefix', ROOT, '--workspaces=false', '--omit=dev'];
  const list = await shell('npm', 'ls', ...scope, '--all', '--parseable');
  for (const path of list.trim().split('\n').slice(1))
    cpSync(path, join(files, relative(ROOT, path)), { recursive: true });
  const about = JSON.parse(readFileSync(join(files, 'package.json'), 'utf8')) as {
    readonly dependencies: Readonly<Record<string, string>>;
  };
  const bundleDependencies = Object.keys(about.dependencies);
  writeFileSync(join(files, 'package.json'), JSON.stringify({ ...about, bundleDependencies }));
  await shell('tar', '-czf', join(directory, 'kvorum.tgz'), '-C', directory, 'package');
  rmSync(files, { recursive: true });
}
