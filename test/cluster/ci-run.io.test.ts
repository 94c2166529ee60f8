import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory.ts';

/** Runs a stage of `.ci/run` in a clean checkout of stubs, whose programs fail until setup.mjs has run. */
function runStage(stage: string, npm = 'test -e built'): { status: number | null; lastLine: string } {
  const clone = temporaryDirectory();
  cpSync(new URL('../../.ci', import.meta.url), join(clone, '.ci'), { recursive: true });
  const stubs = {
    'cluster/build/setup.mjs': "import { writeFileSync } from 'node:fs';\nwriteFileSync('built', '');",
    '.ci/install': '#!/bin/sh\ntest -e built',
    'bin/actionlint': '#!/bin/sh',
    'bin/npm': `#!/bin/sh\n${npm}`,
  };
  for (const [name, text] of Object.entries(stubs)) {
    mkdirSync(dirname(join(clone, name)), { recursive: true });
    writeFileSync(join(clone, name), text, { mode: 0o755 });
  }
  const PATH = [join(clone, 'bin'), dirname(process.execPath), process.env['PATH']].join(delimiter);
  const { status, stdout } = spawnSync(join(clone, '.ci/run'), [stage], { env: { PATH }, encoding: 'utf8' });
  return { status, lastLine: stdout.trimEnd().split('\n').at(-1) ?? '' };
}

test.for(['static', 'peers', 'kubernetes'])('the stage %s runs alone in a clean checkout', (stage) => {
  expect(runStage(stage)).toEqual({ status: 0, lastLine: expect.stringMatching(/^[1-9] passed, 0 failed$/) });
});

test('a command that fails before the last one of its stage fails the run', () => {
  expect(runStage('static', 'test "$3" != lint')).toEqual({
    status: 1,
    lastLine: expect.stringMatching(/ passed, 1 failed$/),
  });
});
