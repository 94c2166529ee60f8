import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { afterEach, expect, test, vi } from 'vitest';
import { identify, signal, stateOf } from '../../../src/lib/platform/process-identity.ts';
import type { ProcessIdentity } from '../../../src/lib/platform/process-identity.ts';
import { imitatePlatform } from '../../support/imitate-platform.ts';
import { until } from '../../support/until.ts';

let child: ChildProcess | undefined;

afterEach(() => {
  child?.kill('SIGKILL');
  vi.unstubAllEnvs();
});

function startSleeper(): ProcessIdentity {
  child = spawn(process.execPath, ['-e', 'setInterval(() => undefined, 1000)'], { stdio: 'ignore' });
  const identity = identify(child.pid ?? 0);
  if (identity === undefined) throw new Error('no such process');
  return identity;
}

test('the state of a process is reported as running, paused or stopped', async () => {
  const identity = startSleeper();
  const wait = (state: string): Promise<true> => until(state, () => stateOf(identity) === state);
  await wait('running');
  expect(signal(identity, 'SIGSTOP')).toBe(true);
  await wait('paused');
  signal(identity, 'SIGCONT');
  await wait('running');
  signal(identity, 'SIGKILL');
  await wait('stopped');
  expect(signal(identity, 'SIGKILL')).toBe(false);
});

test('a process that reuses the pid of an earlier one is not killed', async () => {
  const { pid } = startSleeper();
  const former: ProcessIdentity = { pid, startedAt: 'before' };
  expect(stateOf(former)).toBe('stopped');
  expect(signal(former, 'SIGKILL')).toBe(false);
  const living = child;
  if (living === undefined) throw new Error('no child');
  living.kill('SIGTERM');
  const [, cause]: readonly unknown[] = await once(living, 'exit');
  expect(cause).toBe('SIGTERM'); // Not SIGKILL.
});

test('an unused pid has no process identity', () => {
  expect(identify(2 ** 22 + 1)).toBeUndefined();
});

test('on macOS, an identity holds in every time zone, and one of release 0.15 in its own', () => {
  imitatePlatform('darwin');
  vi.stubEnv('TZ', 'JST-9');
  const identity = startSleeper();
  expect(stateOf({ pid: identity.pid, startedAt: identity.startedAt })).toBe('running');
  vi.stubEnv('TZ', 'EST5');
  expect(stateOf(identity)).toBe('running');
  expect(stateOf({ ...identity, startedUtc: 'before' })).toBe('stopped');
});

test('on macOS, an identity holds while the flags of the process change', () => {
  imitatePlatform('darwin');
  const { pid, startedAt, startedUtc = '' } = startSleeper();
  const time = startedUtc.slice(-'Sat Jan  2 03:04:05 2027'.length);
  for (const flags of ['+   ', 's  ', 'Ns+ ', ''])
    expect(stateOf({ pid, startedAt, startedUtc: flags + time })).toBe('running');
  expect(stateOf({ pid, startedAt, startedUtc: `S${time}` })).toBe('stopped');
});
