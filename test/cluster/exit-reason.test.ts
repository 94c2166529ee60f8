import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { logSize } from '../../cluster/last-lines.ts';
import { readExitReason } from '../../cluster/local-process.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

test.each([
  [
    ['listening', 'TypeError: x is no function', '    at main (app.js:3)', '', 'Node.js v20.19.0'],
    'TypeError: x is no function',
    undefined,
  ],
  [
    [
      '{"level":"info","event":"role"}',
      '{"level":"error","event":"exit","code":"AMNESIA","advice":"Replace it."}',
    ],
    'exit: AMNESIA: Replace it.',
    'AMNESIA',
  ],
  [['21:52:10.854 error exit code=LOG_CORRUPT'], 'error exit code=LOG_CORRUPT', 'LOG_CORRUPT'],
  [
    ['error: port \u001B[2J7 is in use (PORT_IN_USE)'],
    'error: port  [2J7 is in use (PORT_IN_USE)',
    undefined,
  ],
  [['{"level":"info","event":"role"}', '{"level":"err'], '', undefined],
])('the last error message in %j is found', (lines, text, code) => {
  const directory = temporaryDirectory();
  const path = join(directory, 'log');
  appendFileSync(path, 'Error: of an earlier process\n');
  const from = logSize(path);
  appendFileSync(path, `${lines.join('\n')}\n`);
  expect(readExitReason(path, from)).toEqual({ text, code });
});
