import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { LevelState } from '../../../src/node/storage/state/level-state.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PACKING, recordsOf } from './contract/stored-records.ts';

/** The child process runs the compiled script. */
const PROGRAM = fileURLToPath(new URL('../../../test/node/storage/replacing-process.ts', import.meta.url));
const KILLS = 8;
const KILL_MS_MAX = 40;

test('a killed process leaves either the old or the new state', async () => {
  const directory = temporaryDirectory();
  for (let kill = 0; kill < KILLS; kill++) {
    const { staged, replaced } = await runAndKill(directory, (kill * KILL_MS_MAX) / KILLS);
    const state = new LevelState({ directory, packing: PACKING });
    const { tree, applied, setAside } = await state.open();
    const records = recordsOf(tree);
    await state.close();
    expect(setAside).toBeUndefined();
    expect(applied.index).toBeGreaterThanOrEqual(replaced);
    expect(applied.index).toBeLessThanOrEqual(staged + 1);
    expect(records).toHaveLength(300);
    expect(new Set(records.map(([, value]) => value))).toEqual(new Set([applied.index]));
  }
});

/** Kills a process this many milliseconds after its first replacement. Returns what it had reported by then. */
async function runAndKill(directory: string, afterMs: number): Promise<{ staged: number; replaced: number }> {
  const reported = { staged: 0, replaced: 0 };
  const child = fork(PROGRAM, [directory], { stdio: 'ignore' });
  child.on('message', (message) => Object.assign(reported, message));
  const ended = once(child, 'exit');
  while (reported.replaced === 0) await Promise.race([once(child, 'message'), ended]);
  await sleep(afterMs);
  child.kill('SIGKILL');
  await ended;
  return reported;
}
