import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { STATES } from '../../../../../src/core/machine/features/queue/queue-requests.ts';
import type {
  ListedMessage,
  MessageState,
  QueueQueryResult,
  QueueResult,
  ReceivedMessage,
} from '../../../../../src/core/machine/features/queue/queue-types.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { eventsFrom } from '../../../../support/events-from.ts';
import { PROTOCOL_11 } from '../../../../support/protocols.ts';
import { all, Store } from '../../store.ts';

const QUEUE = 'kvorum-queue';
const GONE = { kind: 'refused', reason: 'message-gone' };
const opened = (): Store => new Store(builtInMachines()).upgrade();

function send(store: Store, text: string, fields: object = {}): number {
  const body = new TextEncoder().encode(text);
  const result = store.run<QueueResult>(QUEUE, { kind: 'send', queue: 'q', body, ...fields });
  return result.kind === 'sent' ? result.id : -1;
}

function receive(store: Store, max = 1, finishMs = 100): readonly ReceivedMessage[] {
  const result = store.run<QueueResult>(QUEUE, { kind: 'receive', queue: 'q', max, finishMs });
  return result.kind === 'received' ? result.messages : [];
}

function texts(messages: readonly { readonly body: Uint8Array }[]): readonly string[] {
  return messages.map(({ body }) => new TextDecoder().decode(body));
}

function runOnMessage(
  store: Store,
  kind: string,
  { id, receipt }: ReceivedMessage,
  fields: object = {},
): QueueResult {
  return store.run(QUEUE, { kind, queue: 'q', id, receipt, ...fields });
}

function counts(store: Store): Readonly<Record<MessageState, number>> | undefined {
  const result = store.ask<QueueQueryResult>(QUEUE, { kind: 'queues' });
  return result.kind === 'queues' ? result.queues[0]?.counts : undefined;
}

function listed(store: Store, state?: MessageState): readonly ListedMessage[] {
  const chosen = state === undefined ? {} : { state };
  const result = store.ask<QueueQueryResult>(QUEUE, { kind: 'messages', queue: 'q', ...chosen });
  return result.kind === 'messages' ? result.messages : [];
}

function wait(store: Store, ms: number): void {
  store.timeMs += ms;
  store.tick();
}

test('a message is delivered to one consumer, and deleted once that consumer acknowledges it', () => {
  const store = opened();
  send(store, 'a');
  const [first] = receive(store);
  expect(first).toMatchObject({ attempt: 1 });
  expect(receive(store)).toEqual([]);
  expect(runOnMessage(store, 'acknowledge', first!)).toEqual({ kind: 'done' });
  expect(runOnMessage(store, 'acknowledge', first!)).toEqual(GONE);
  expect(all(store.tree).filter(([key]) => key.startsWith(`${QUEUE}/`))).toEqual([]);
});

test('after the visibility timeout a message is redelivered, and only the new consumer can acknowledge it', () => {
  const store = opened();
  send(store, 'a');
  const [slow] = receive(store);
  wait(store, 99);
  expect(receive(store)).toEqual([]);
  expect(runOnMessage(store, 'extend', slow!, { finishMs: 100 })).toEqual({ kind: 'done' });
  wait(store, 99);
  expect(receive(store)).toEqual([]);
  wait(store, 1);
  const [next] = receive(store);
  expect(next).toMatchObject({ attempt: 2 });
  for (const kind of ['acknowledge', 'give-back']) expect(runOnMessage(store, kind, slow!)).toEqual(GONE);
  expect(runOnMessage(store, 'extend', slow!, { finishMs: 100 })).toEqual(GONE);
  expect(runOnMessage(store, 'acknowledge', next!)).toEqual({ kind: 'done' });
});

test('work in the same transaction as its acknowledgement is done exactly once per message', () => {
  const store = opened();
  send(store, 'a');
  const [slow] = receive(store);
  wait(store, 100);
  const [next] = receive(store);
  const finish = ({ id, receipt }: ReceivedMessage): unknown =>
    store.run('kvorum-txn', {
      kind: 'txn',
      success: [
        { kind: 'add', key: 'done', by: 1 },
        { kind: 'command', machine: QUEUE, body: { kind: 'acknowledge', queue: 'q', id, receipt } },
      ],
    });
  expect(finish(slow!)).toMatchObject({ kind: 'refused', reason: 'part-refused', result: GONE });
  expect(store.ask('kv', { kind: 'get', key: 'done' })).toEqual({ kind: 'get' });
  expect(finish(next!)).toMatchObject({ kind: 'txn', succeeded: true });
  expect(finish(next!)).toMatchObject({ kind: 'refused' });
  expect(store.ask('kv', { kind: 'get', key: 'done' })).toMatchObject({ entry: { version: 1 } });
});

test('a late consumer can still acknowledge a message that has not been redelivered', () => {
  const store = opened();
  send(store, 'a');
  const [slow] = receive(store);
  wait(store, 1000);
  expect(runOnMessage(store, 'acknowledge', slow!)).toEqual({ kind: 'done' });
  expect(receive(store)).toEqual([]);
});

test('messages of a group are delivered one at a time, even after a failure', () => {
  const store = opened();
  for (const text of ['a1', 'a2', 'a3']) send(store, text, { group: 'a', attempts: 1 });
  send(store, 'b1', { group: 'b' });
  const [first, other] = receive(store, 10);
  expect(texts([first!, other!])).toEqual(['a1', 'b1']);
  expect(receive(store)).toEqual([]);
  runOnMessage(store, 'give-back', first!);
  expect(counts(store)).toMatchObject({ failed: 1, ready: 1, behind: 1, received: 1 });
  const [second] = receive(store);
  expect(texts([second!])).toEqual(['a2']);
  expect(store.run(QUEUE, { kind: 'return', queue: 'q' })).toEqual({
    kind: 'returned',
    count: 1,
    more: false,
  });
  expect(receive(store)).toEqual([]);
  runOnMessage(store, 'acknowledge', second!);
  expect(texts(receive(store, 10))).toEqual(['a1']);
});

test.each(['acknowledge', 'remove'])(
  'a dead-lettered message deleted by %s unblocks no other message of its group',
  (kind) => {
    const store = opened();
    const [first] = ['a', 'b', 'c'].map((text) => send(store, text, { group: 'g', attempts: 1 }));
    receive(store);
    wait(store, 100);
    const [failed] = receive(store);
    wait(store, 100);
    const [running] = receive(store);
    store.run(QUEUE, { kind: 'return', queue: 'q', id: first });
    const { id, receipt } = failed!;
    const end = kind === 'remove' ? { kind, id } : { kind, id, receipt };
    expect(store.run(QUEUE, { queue: 'q', ...end })).toEqual({ kind: 'done' });
    expect(receive(store)).toEqual([]);
    runOnMessage(store, 'acknowledge', running!);
    expect(texts(receive(store))).toEqual(['a']);
  },
);

test('a delayed message is delivered when its delay has passed, and not before', () => {
  const store = opened();
  send(store, 'later', { delayMs: 50 });
  const { revision } = store;
  wait(store, 49);
  expect(receive(store)).toEqual([]);
  wait(store, 1);
  const [event] = eventsFrom(store.tree, revision + 1, Infinity);
  expect(event).toMatchObject({ kind: 'ready', key: 'rq' });
  const [message] = receive(store);
  runOnMessage(store, 'give-back', message!, { delayMs: 50 });
  expect(receive(store)).toEqual([]);
  wait(store, 50);
  expect(texts(receive(store))).toEqual(['later']);
});

test('after an outage, an overdue scheduled message is delivered promptly, but a later delay applies in full', () => {
  const store = opened();
  const dueWallMs = store.aheadMs + store.timeMs + 1_000;
  const group = 'g';
  send(store, 'first', { group });
  send(store, 'next', { group, delayMs: 1_000, dueWallMs });
  runOnMessage(store, 'acknowledge', receive(store)[0]!);
  // An outage, during which log time stands still.
  store.aheadMs += 1_998;
  wait(store, 1);
  expect(receive(store)).toEqual([]);
  wait(store, 1);
  const [message] = receive(store);
  expect(texts([message!])).toEqual(['next']);
  runOnMessage(store, 'give-back', message!, { unseen: true, delayMs: 50 });
  wait(store, 49);
  expect(receive(store)).toEqual([]);
  wait(store, 1);
  runOnMessage(store, 'acknowledge', receive(store)[0]!);
  expect(all(store.tree).filter(([key]) => key.startsWith(`${QUEUE}/`))).toEqual([]);
});

test('messages in one state are listed without scanning the other states', () => {
  const store = opened();
  for (let at = 0; at < 1_000; at++) send(store, 'x', { group: 'a', delayMs: at % 2 });
  const read = (state: MessageState): number => {
    const query = store.root.parseQuery(QUEUE, { kind: 'messages', queue: 'q', state, limit: 3 });
    if (query.kind !== 'parsed') throw new Error(query.message);
    const open = store.root.openQuery(store.tree, QUEUE, query.value);
    expect(open.advance(Infinity)).toMatchObject({ result: { messages: [{ state }, { state }, { state }] } });
    return open.work;
  };
  for (let at = 0; at < 4; at++) send(store, 'later', { delayMs: 50 });
  for (let at = 0; at < 4; at++) send(store, 'now');
  const before = { ready: read('ready'), delayed: read('delayed'), behind: read('behind') };
  receive(store, 4);
  for (const work of [...Object.values(before), read('received')]) expect(work).toBeLessThan(50);
});

interface Model {
  readonly id: number;
  readonly group: string | undefined;
  attempts: number;
  receipt: number;
  dueMs: number;
  state: 'waiting' | 'out' | 'failed';
}

test('no message is lost, duplicated or delivered out of order, compared with a simple model', async () => {
  const position = fc.nat(4);
  const step = fc.oneof(
    {
      weight: 3,
      arbitrary: fc.record({
        kind: fc.constant('send' as const),
        group: fc.constantFrom('', 'a', 'b'),
        ms: fc.constantFrom(0, 0, 20),
      }),
    },
    {
      weight: 3,
      arbitrary: fc.record({ kind: fc.constant('receive' as const), max: fc.integer({ min: 1, max: 3 }) }),
    },
    {
      weight: 2,
      arbitrary: fc.record({
        kind: fc.constantFrom('acknowledge' as const, 'give-back' as const),
        place: position,
      }),
    },
    fc.record({ kind: fc.constant('wait' as const), ms: fc.nat(60) }),
    fc.constant({ kind: 'return' as const }),
    fc.constant({ kind: 'restart' as const }),
    fc.constant({ kind: 'upgrade' as const }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
      const store = new Store(builtInMachines());
      store.tick({ raiseTo: PROTOCOL_11 });
      const model: Model[] = [];
      const receipts: ReceivedMessage[] = [];
      const fail = (each: Model): void => {
        each.state = each.attempts >= 2 ? 'failed' : 'waiting';
        each.dueMs = store.timeMs;
      };
      const isNext = (each: Model): boolean => {
        if (each.state !== 'waiting' || each.dueMs > store.timeMs) return false;
        const group = model.filter((other) => other.group === each.group && other.state !== 'failed');
        return each.group === undefined || each.id === front(group);
      };
      /** A requeued message may be older than the message that its group is currently processing. */
      const front = (group: readonly Model[]): number | undefined =>
        (group.find(({ id }) => id === leading.get(group[0]?.group ?? '')) ?? group[0])?.id;
      const leading = new Map<string, number>();
      const lead = (): void => {
        for (const group of ['a', 'b']) {
          const live = model.filter((each) => each.group === group && each.state !== 'failed');
          if (live.some(({ id }) => id === leading.get(group))) continue;
          if (live[0] === undefined) leading.delete(group);
          else leading.set(group, live[0].id);
        }
      };
      for (const each of steps) {
        if (each.kind === 'send') {
          const group = each.group === '' ? {} : { group: each.group };
          const id = send(store, 'x', { ...group, delayMs: each.ms, attempts: 2 });
          model.push({
            id,
            group: group.group,
            attempts: 0,
            receipt: 0,
            dueMs: store.timeMs + each.ms,
            state: 'waiting',
          });
        } else if (each.kind === 'receive') {
          const expected = model.filter(isNext).slice(0, each.max);
          const got = receive(store, each.max, 30);
          expect(got.map(({ id }) => id)).toEqual(expected.map(({ id }) => id));
          for (const [at, one] of expected.entries()) {
            one.attempts++;
            Object.assign(one, { state: 'out', receipt: got[at]?.receipt, dueMs: store.timeMs + 30 });
          }
          receipts.unshift(...got);
        } else if (each.kind === 'wait') {
          wait(store, each.ms);
          for (const one of model) if (one.state === 'out' && one.dueMs <= store.timeMs) fail(one);
        } else if (each.kind === 'return') {
          store.run(QUEUE, { kind: 'return', queue: 'q' });
          for (const one of model)
            if (one.state === 'failed')
              Object.assign(one, { state: 'waiting', attempts: 0, receipt: 0, dueMs: store.timeMs });
        } else if (each.kind === 'restart') store.restart();
        else if (each.kind === 'upgrade') store.upgrade();
        else {
          const message = receipts[each.place];
          if (message === undefined) continue;
          const at = model.findIndex(({ id, receipt }) => id === message.id && receipt === message.receipt);
          const known = model[at];
          const isKnown = known !== undefined && (each.kind === 'acknowledge' || known.state !== 'failed');
          expect(runOnMessage(store, each.kind, message)).toEqual(isKnown ? { kind: 'done' } : GONE);
          if (!isKnown) continue;
          if (each.kind === 'acknowledge') model.splice(at, 1);
          else {
            fail(known);
            known.receipt = 0;
          }
        }
        lead();
        const { failed = 0, ready = 0 } = counts(store) ?? {};
        expect(failed).toBe(model.filter(({ state }) => state === 'failed').length);
        expect(ready).toBe(model.filter(isNext).length);
        for (const state of STATES)
          expect(listed(store, state)).toEqual(listed(store).filter((message) => message.state === state));
      }
      for (const { id } of model) store.run(QUEUE, { kind: 'remove', queue: 'q', id });
      expect(all(store.tree).filter(([key]) => key.startsWith(`${QUEUE}/`))).toEqual([]);
    }),
  );
});

test('a sender whose clock is ahead does not make a message due early', () => {
  const store = opened();
  send(store, 'tomorrow', { delayMs: 0, dueWallMs: store.aheadMs + store.timeMs + 1_000 });
  wait(store, 999);
  expect(receive(store)).toEqual([]);
  wait(store, 1);
  expect(texts(receive(store))).toEqual(['tomorrow']);
});
