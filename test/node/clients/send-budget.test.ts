import { expect, test } from 'vitest';
import { type Receiver, SendBudget } from '../../../src/node/clients/send-budget.ts';
import { DEFAULT_LIMITS } from '../../../src/node/config.ts';

const LIMITS = {
  ...DEFAULT_LIMITS,
  bufferedBytesLow: 100,
  bufferedBytesTotalLow: 1_000,
  bufferedBytesTotalMax: 5_000,
};

test('slow connections share the send budget equally, up to a limit for each', () => {
  const budget = new SendBudget(new Set(), LIMITS);
  expect(budget.share).toBe(100);
  for (let slow = 0; slow < 49; slow++) budget.countSlow(true);
  expect(budget.share).toBe(20);
  for (let slow = 0; slow < 49; slow++) budget.countSlow(false);
  expect(budget.share).toBe(100);
});

test('the client with the longest silence is disconnected first, then the one with the most unread bytes', () => {
  const closed: string[] = [];
  const receivers = new Set<Receiver>();
  const budget = new SendBudget(receivers, LIMITS);
  const add = (name: string, silentMs: number, waiting: number): void => {
    const receiver: Receiver = {
      silentMs,
      waiting,
      close: () => {
        closed.push(name);
        receivers.delete(receiver);
        budget.count(-waiting);
      },
    };
    receivers.add(receiver);
    budget.count(waiting);
  };
  add('idle', 60_000, 0);
  add('reads much', 0, 3_000);
  add('hangs', 9_000, 500);
  add('hangs with more', 9_000, 600);
  expect(closed).toEqual([]);
  add('also reads', 0, 1_000);
  expect(closed).toEqual(['hangs with more']);
  add('reads too', 0, 500);
  add('reads as well', 0, 200);
  expect(closed).toEqual(['hangs with more', 'hangs']);
  expect(budget.isCrowded).toBe(true);
});
