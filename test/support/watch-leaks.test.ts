import { expect, test, vi } from 'vitest';
import { until } from './until.ts';
import { watchLeaks } from './watch-leaks.ts';

test.each<[string, () => unknown]>([
  ['the variable LEAKED', () => (process.env['LEAKED'] = '1')],
  ['the variable SEED', () => vi.stubEnv('SEED', undefined)],
  ['the working directory', () => process.chdir('test')],
  ['a timer at', () => setInterval(() => undefined, 5)],
  ['a timer at', () => setTimeout(() => undefined, 3_600_000)],
  ['fake timers', () => vi.useFakeTimers()],
  ['a wait for: nothing', () => until('nothing', () => false)],
])('a leak is reported and undone: %s', async (report, leak) => {
  const [checkSuccessor, check] = [watchLeaks(), watchLeaks()];
  leak();
  await expect(check()).rejects.toThrow(report);
  await checkSuccessor();
});

test('a short timeout fires within its own file, and a cleared one is no leak', async () => {
  const check = watchLeaks();
  let hasFired = false;
  setTimeout(() => (hasFired = true), 30);
  clearTimeout(setTimeout(() => undefined, 3_600_000));
  await check();
  expect(hasFired).toBe(true);
});
