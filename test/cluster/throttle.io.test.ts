import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LocalProcess } from '../../cluster/local-process.ts';
import { spawnProcess } from '../../cluster/spawn-process.ts';
import { stateOf } from '../../src/lib/platform/process-identity.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

test.for([
  { end: 'pause', state: 'paused' },
  { end: 'resume', state: 'running' },
  { end: 'abort', state: 'running' },
] as const)('a throttled process is $state after $end', async ({ end, state }) => {
  const directory = temporaryDirectory();
  const named = { title: 'sleep', logPath: join(directory, 'log') };
  const local = new LocalProcess({ ...named, path: join(directory, 'process.json') });
  const identity = spawnProcess({ ...named, command: ['sleep', '600'], environment: process.env });
  local.record(identity);
  onTestFinished(() => local.kill());
  local.slow();
  const supervisor = new AbortController();
  const throttling = local.throttleWhileSlow(supervisor.signal);
  await expect.poll(() => stateOf(identity)).toBe('paused');
  expect(local.state).toBe('running');
  if (end === 'abort') supervisor.abort();
  else local[end]();
  await throttling;
  await expect.poll(() => stateOf(identity)).toBe(state);
});
