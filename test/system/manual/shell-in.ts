import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '../../../src/lib/base/assert.ts';
import { PROGRAM } from '../../cli/run-cli.ts';
import { runIn } from '../package/installed.ts';
import { codeBlocks } from './pages.ts';

type Type = (page: string, text: string, edit?: (lines: string) => string) => Promise<string>;

/** Returns a function that runs the first block of commands on a page that contains a text. */
export function shellIn(cwd: string, variables: Readonly<Record<string, string>> = {}): Type {
  const bin = join(cwd, 'bin');
  mkdirSync(bin);
  writeFileSync(join(bin, 'kvorum'), `#!/bin/sh\nexec '${process.execPath}' '${PROGRAM}' "$@"\n`);
  chmodSync(join(bin, 'kvorum'), 0o700);
  const own = { XDG_CONFIG_HOME: cwd, XDG_CONFIG_DIRS: cwd, KVORUM_TIMEOUT: '60s' };
  const env = { PATH: `${bin}:${process.env['PATH']}`, ...own, ...variables };
  return (page, text, edit = String) => {
    const block = codeBlocks(page).find((each) => each.language === 'sh' && each.text.includes(text));
    const lines = edit(present(block, `${page} has ${text}`).text).replaceAll('npx kvorum', 'kvorum');
    return runIn(cwd, 'sh', ['-ec', lines], { env });
  };
}
