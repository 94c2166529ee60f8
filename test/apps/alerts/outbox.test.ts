import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ALERT_LIMITS } from '../../../src/apps/alerts/alert-limits.ts';
import { type AlertChannel, DeliveryRefusedError } from '../../../src/apps/alerts/channels/alert-channel.ts';
import { type Message, messageOf, threadOf } from '../../../src/apps/alerts/message.ts';
import { Outbox } from '../../../src/apps/alerts/outbox.ts';

/** The longest time by which, according to the manual, a message delays those of other alerts. */
const DELAY_MS_MAX = 30_000;
const MINUTE_MS = 60_000;

/** How a receiver responds to an attempt. */
interface Reply {
  readonly afterMs: number;
  readonly error?: Error;
}

interface Attempt {
  readonly id: string;
  readonly startMs: number;
  endMs: number;
  isAccepted: boolean;
}

const ACCEPT: Reply = { afterMs: 0 };
const REJECT: Reply = { afterMs: 0, error: new DeliveryRefusedError('it responds with 400') };
const HANG: Reply = { afterMs: 60 * MINUTE_MS };

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance', 'setTimeout', 'clearTimeout'] }));
afterEach(() => void vi.useRealTimers());

function messageWith(id: string): Message {
  const alert = { id: 1, name: 'bank', subject: '', severity: 'warning', text: '', sinceWallMs: 0 } as const;
  const message = { ...messageOf(alert, 'c1'), id };
  return { ...message, subject: threadOf(message).replace('again-', '') };
}

/** Opens an outbox whose receiver records each attempt. Times count from this call. */
function openOutbox(replyTo: (id: string, failures: number) => Reply, more: Partial<AlertChannel> = {}) {
  const originMs = performance.now();
  const nowMs = (): number => performance.now() - originMs;
  const attempts: Attempt[] = [];
  const attemptsAt = (id: string): readonly Attempt[] => attempts.filter((each) => each.id === id);
  const send = async ({ id }: Message, signal: AbortSignal): Promise<void> => {
    const { afterMs, error } = replyTo(id, attemptsAt(id).length);
    const attempt: Attempt = { id, startMs: nowMs(), endMs: Infinity, isAccepted: false };
    attempts.push(attempt);
    await new Promise((resolve) => {
      setTimeout(resolve, afterMs);
      signal.addEventListener('abort', resolve);
    });
    attempt.endMs = nowMs();
    signal.throwIfAborted();
    if (error !== undefined) throw error;
    attempt.isAccepted = true;
  };
  const stopping = new AbortController();
  const events: string[] = [];
  const outbox = new Outbox({
    channel: { name: 'receiver', send, ...more },
    limits: ALERT_LIMITS,
    signal: stopping.signal,
    onEvent: (text) => events.push(text),
  });
  const add = (...ids: readonly string[]): void => ids.forEach((id) => outbox.add(messageWith(id)));
  return { outbox, add, attempts, attemptsAt, events, nowMs, [Symbol.dispose]: () => stopping.abort() };
}

test('whatever a receiver does with other alerts, it gets each message in time, once, and in order', async () => {
  const replies = fc.constantFrom(ACCEPT, REJECT, HANG, { afterMs: 9_000 }, { afterMs: 2 * MINUTE_MS });
  const alerts = fc.record({
    gapMs: fc.constantFrom(0, 1_000, 14_000, 40_000, 200_000),
    reply: replies,
    failsFirst: fc.boolean(),
  });
  const timeouts = fc.constantFrom({}, { timeoutMs: 10 * MINUTE_MS });
  await fc.assert(
    fc.property(fc.array(alerts, { minLength: 2, maxLength: 8 }), timeouts, async (plans, timeout) => {
      using receiver = openOutbox((id, failures) => {
        const { reply, failsFirst } = plans[Number.parseInt(id)]!;
        return failsFirst && failures === 0 ? REJECT : reply;
      }, timeout);
      const queuedMs: number[] = [];
      for (const [at, { gapMs }] of plans.entries()) {
        await vi.advanceTimersByTimeAsync(gapMs);
        queuedMs.push(receiver.nowMs());
        receiver.add(`${at}-begin`, `${at}-end`);
      }
      await vi.advanceTimersByTimeAsync(6 * MINUTE_MS);
      const timeoutMs = 'timeoutMs' in timeout ? timeout.timeoutMs : ALERT_LIMITS.sendMs;
      for (const [at, { reply, failsFirst }] of plans.entries()) {
        const own = receiver.attempts.filter(({ id }) => threadOf(messageWith(id)) === String(at));
        const isGood = reply.error === undefined && reply.afterMs < timeoutMs;
        expect(own.filter(({ isAccepted }) => isAccepted).map(({ id }) => id)).toEqual(
          isGood ? [`${at}-begin`, `${at}-end`] : [],
        );
        expect(receiver.attemptsAt(`${at}-end`)).toHaveLength(isGood ? 1 + Number(failsFirst) : 0);
        let readyMs = queuedMs[at]!;
        for (const { startMs, endMs } of own) {
          expect(startMs).toBeGreaterThanOrEqual(readyMs);
          expect(startMs - readyMs).toBeLessThanOrEqual(
            DELAY_MS_MAX + (isGood ? 0 : ALERT_LIMITS.pauseMsMax),
          );
          readyMs = endMs;
        }
      }
    }),
    { numRuns: 40 },
  );
});

test('after a brief outage, a receiver gets the messages one at a time and in their order', async () => {
  using receiver = openOutbox((id, failures) =>
    id === '1-begin' && failures < 3 ? REJECT : { afterMs: 100 },
  );
  const ids = ['1-begin', '1-end', '2-begin', '3-begin'];
  receiver.add(...ids);
  await vi.advanceTimersByTimeAsync(MINUTE_MS);
  expect(receiver.attempts.slice(3).map(({ id }) => id)).toEqual(ids);
  for (const [at, { startMs }] of receiver.attempts.entries())
    expect(startMs).toBeGreaterThanOrEqual(receiver.attempts[at - 1]?.endMs ?? 0);
});

test('Retry-After pauses all messages, including new ones', async () => {
  const busy = { afterMs: 0, error: new DeliveryRefusedError('it responds with 429', 2 * MINUTE_MS) };
  using receiver = openOutbox((id, failures) => (id === '1-begin' && failures === 0 ? busy : ACCEPT));
  receiver.add('1-begin');
  await vi.advanceTimersByTimeAsync(MINUTE_MS);
  receiver.add('2-begin');
  await vi.advanceTimersByTimeAsync(MINUTE_MS - 1);
  expect(receiver.attempts).toHaveLength(1);
  await vi.advanceTimersByTimeAsync(10);
  expect(receiver.attempts.filter(({ isAccepted }) => isAccepted)).toHaveLength(2);
});

test('a receiver that is down gets one retry per second, and every message when it returns', async () => {
  let reply = REJECT;
  using receiver = openOutbox(() => reply);
  const ids = Array.from({ length: 100 }, (_, at) => `${at}-begin`);
  receiver.add(...ids);
  await vi.advanceTimersByTimeAsync(3 * MINUTE_MS);
  expect(receiver.attempts.length).toBeLessThanOrEqual(ids.length + 180);
  expect(ids.filter((id) => receiver.attemptsAt(id).length < 2)).toEqual([]);
  reply = ACCEPT;
  await vi.advanceTimersByTimeAsync(MINUTE_MS);
  expect(ids.filter((id) => receiver.outbox.has(id))).toEqual([]);
});

test('the retry of a message comes before those of messages that have failed more often', async () => {
  using receiver = openOutbox((id, failures) => (id === 'good-begin' && failures > 0 ? ACCEPT : REJECT));
  receiver.add(...Array.from({ length: 100 }, (_, at) => `${at}-begin`));
  await vi.advanceTimersByTimeAsync(5 * MINUTE_MS);
  receiver.add('good-begin');
  await vi.advanceTimersByTimeAsync(DELAY_MS_MAX);
  expect(receiver.outbox.has('good-begin')).toBe(false);
});

test('a receiver that hangs gets a limited number of messages at once, until the timeout of its channel', async () => {
  using receiver = openOutbox(() => HANG, { timeoutMs: 10 * MINUTE_MS });
  receiver.add(...Array.from({ length: 100 }, (_, at) => `${at}-begin`));
  await vi.advanceTimersByTimeAsync(10 * MINUTE_MS - 1);
  expect(receiver.attempts).toHaveLength(32);
  await vi.advanceTimersByTimeAsync(1);
  expect(receiver.events).toEqual([
    'delivery to receiver failed (no response in 600000 ms); retrying in 1 s',
  ]);
});

test('a resolution waits for the attempt at its alert, even if that message was dropped meanwhile', async () => {
  using receiver = openOutbox(() => ({ afterMs: MINUTE_MS }), { timeoutMs: 10 * MINUTE_MS });
  receiver.add('1-begin');
  receiver.outbox.drop('1-begin');
  receiver.add('1-end');
  await vi.advanceTimersByTimeAsync(2 * MINUTE_MS);
  expect(receiver.attempts.map(({ startMs }) => startMs)).toEqual([0, MINUTE_MS]);
});

test('a resolution waits for a refresh, which would otherwise reopen its alert', async () => {
  using receiver = openOutbox(() => ACCEPT, {
    refresh: () => new Promise((resolve) => setTimeout(resolve, 5_000)),
  });
  receiver.outbox.refresh([messageWith('1-begin')]);
  receiver.add('1-end');
  await vi.advanceTimersByTimeAsync(MINUTE_MS);
  expect(receiver.attempts).toMatchObject([{ id: '1-end', startMs: 5_000 }]);
});

test("a problem's new alert waits for the messages of its earlier one", async () => {
  using receiver = openOutbox((id, failures) => (id === '1-begin' && failures < 8 ? REJECT : ACCEPT));
  receiver.add('1-begin', '1-end', 'again-1-begin');
  await vi.advanceTimersByTimeAsync(30 * MINUTE_MS);
  const accepted = receiver.attempts.filter(({ isAccepted }) => isAccepted);
  expect(accepted.map(({ id }) => id)).toEqual(['1-begin', '1-end', 'again-1-begin']);
});
