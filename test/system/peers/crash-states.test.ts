/** A sample of `npm run stress -- crash-states`, with every scenario. It needs root, loop devices and FUSE. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';

const PROGRAM = fileURLToPath(new URL('../../../test/stress/nemesis/crash-states.ts', import.meta.url));

test(
  'whatever was acknowledged survives dropped, reordered, torn and failed writes',
  { timeout: 1_200_000 },
  async () => {
    // A mount namespace that another test creates would inherit the disks, and keep them from being unmounted.
    const child = spawn('unshare', [
      '--mount',
      process.execPath,
      PROGRAM,
      '--states=60',
      `--seed=${process.env['SEED']}`,
    ]);
    onTestFinished(() => void child.kill());
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += String(text)));
    await once(child, 'close');
    expect(output).toMatch(/^\d+ states, 0 failed$/m);
    expect(child.exitCode).toBe(0);
  },
);
