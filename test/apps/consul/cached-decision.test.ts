import { EventEmitter, once } from 'node:events';
import { expect, test } from 'vitest';
import { CachedDecision } from '../../../src/apps/consul/http/cached-decision.ts';

const unavailable = (): Promise<boolean> => Promise.reject(new Error('unavailable'));

test('the cached decision applies while the store is unavailable, and a late response replaces it', async () => {
  let ask = unavailable;
  const decision = new CachedDecision(() => ask());
  const readExpired = (next: typeof ask): Promise<boolean> => {
    ask = next;
    decision.expire();
    return decision.readOrLastKnown();
  };
  await expect(readExpired(unavailable)).rejects.toThrow('unavailable');
  expect(await readExpired(() => Promise.resolve(true))).toBe(true);
  expect(await readExpired(unavailable)).toBe(true);
  await expect(decision.read()).rejects.toThrow('unavailable');
  const late = new EventEmitter();
  const slow = once(late, 'response').then(() => false);
  expect(await readExpired(() => slow)).toBe(true);
  late.emit('response');
  await slow;
  expect(await readExpired(unavailable)).toBe(false);
});

test('a grant from before a change of permissions does not count', async () => {
  const responses = [true, false];
  const decision = new CachedDecision(() => Promise.resolve(responses.shift()!));
  const early = decision.read();
  decision.expire();
  expect([await early, await decision.read()]).toEqual([false, false]);
});
