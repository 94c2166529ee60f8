import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { CommandOutcome, SessionStamp } from '../../../../../src/core/machine/framework/command.ts';
import { SESSION_WINDOW, SESSIONS_MAX } from '../../../../../src/core/machine/framework/limits.ts';
import type { AnyMachine } from '../../../../../src/core/machine/framework/machine.ts';
import { bodyForLog } from '../../../../../src/core/machine/root/body-for-log.ts';
import { openSessions } from '../../../../../src/core/machine/root/state-metrics.ts';
import { REPLIES_PER_RECORD } from '../../../../../src/core/machine/store/sessions/session-records.ts';
import type { SessionsQueryResult } from '../../../../../src/core/machine/store/sessions/sessions.ts';
import { RecordTree } from '../../../../../src/core/records/record-tree.ts';
import { copyOf } from '../../../../../src/lib/base/byte-range.ts';
import { SeededRandom } from '../../../../../src/lib/base/seeded-random.ts';
import { msgpackCodec } from '../../../../../src/lib/codec/msgpack-codec.ts';
import { WIRE_INTEGER_MAX } from '../../../../../src/wire/field-reader.ts';
import { PACKING } from '../../../../node/storage/contract/stored-records.ts';
import { PROTOCOL_6 } from '../../../../support/protocols.ts';
import { all, reload, Store } from '../../store.ts';

/** A state machine that records each command that is actually applied. */
const journal: AnyMachine = {
  name: 'journal',
  parseCommand: (value) => ({ kind: 'parsed', value }),
  parseQuery: (value) => ({ kind: 'parsed', value }),
  apply: (records, command, at) => {
    if (command === 'throw') throw new Error('as asked');
    const count = (records.get<number>('count') ?? 0) + 1;
    records.put('count', count);
    records.put(`entry/${String(at.index).padStart(6, '0')}`, command);
    return {
      result: { count, command },
      events: count % 2 === 0 ? [{ kind: 'even', key: 'x', value: count }] : [],
    };
  },
  query: (records) => [...records.range('entry/', undefined)].map(([, command]) => command),
};

function codeOf(outcome: CommandOutcome): string {
  return outcome.kind === 'refused' ? outcome.code : outcome.kind;
}

/** Returns the changed records in the form that storage receives. */
function changesOf(tree: RecordTree): ReadonlyMap<string, unknown> {
  return new Map(Array.from(tree.takeChanges(), (each) => [each.key, copyOf(each.encoded(msgpackCodec))]));
}

test('a retry gets a large result unchanged, before and after it is persisted', () => {
  const [plain, packed] = [new Store([journal]), new Store([journal])];
  packed.tree = new RecordTree([], PACKING);
  const long = Array.from({ length: 20_000 }, (_, at) => ({ at, text: 'a' }));
  const id = plain.open();
  expect(packed.open()).toBe(id);
  const apply = (store: Store, sequence: number, body: unknown): CommandOutcome =>
    store.applyRaw('journal', body, { id, sequence, ackedBelow: 1 });
  const first = apply(packed, 1, long);
  expect(first).toMatchObject({ result: { count: 1, command: long } });
  expect(apply(packed, 1, long)).toEqual(first);
  apply(packed, 2, 'short');
  for (const [sequence, body] of [
    [1, long],
    [1, long],
    [2, 'short'],
  ] as const)
    apply(plain, sequence, body);

  expect(packed.tree.bytes).toBe(plain.tree.bytes);
  expect(changesOf(packed.tree)).toEqual(changesOf(plain.tree));
  expect(apply(packed, 1, long)).toEqual(first);
  expect(apply(packed, 2, 'short')).toMatchObject({ result: { count: 2 } });
});

test('each command is applied once, and every retry gets the first result', async () => {
  const steps = fc.array(
    fc.oneof(
      {
        weight: 4,
        arbitrary: fc.record({ kind: fc.constant('send' as const), ack: fc.nat(6), fail: fc.boolean() }),
      },
      {
        weight: 4,
        arbitrary: fc.record({ kind: fc.constant('retry' as const), back: fc.nat(12), ack: fc.nat(12) }),
      },
      { weight: 1, arbitrary: fc.record({ kind: fc.constant('restart' as const) }) },
      { weight: 1, arbitrary: fc.record({ kind: fc.constant('pass' as const), ms: fc.nat(2500) }) },
    ),
    { maxLength: 120 },
  );
  await fc.assert(
    fc.property(steps, (list) => {
      const store = new Store([journal]);
      const id = store.open(10_000);
      const first = new Map<number, CommandOutcome>();
      let sequence = 0;
      let acked = 1;
      for (const step of list) {
        if (step.kind === 'restart') store.restart();
        if (step.kind === 'pass') store.timeMs += step.ms;
        if (step.kind === 'send') {
          sequence++;
          const ackedBelow = Math.max(1, sequence - step.ack);
          const body = step.fail ? 'throw' : sequence;
          const outcome = store.applyRaw('journal', body, { id, sequence, ackedBelow });
          if (codeOf(outcome) === 'SESSION_EXPIRED') return;
          acked = Math.max(acked, ackedBelow);
          first.set(sequence, outcome);
        }
        if (step.kind === 'retry' && sequence > step.back) {
          const again = sequence - step.back;
          const ackedBelow = Math.max(1, again - step.ack);
          const body = codeOf(first.get(again) as CommandOutcome) === 'MACHINE_FAILED' ? 'throw' : again;
          const outcome = store.applyRaw('journal', body, { id, sequence: again, ackedBelow });
          if (codeOf(outcome) === 'SESSION_EXPIRED') return;
          if (again < acked) expect(codeOf(outcome)).toBe('SEQUENCE_STALE');
          else expect(outcome).toEqual(first.get(again));
          acked = Math.max(acked, codeOf(outcome) === 'SEQUENCE_STALE' ? 1 : ackedBelow);
        }
        const applied = [...first].filter(([, outcome]) => outcome.kind === 'applied').map(([each]) => each);
        expect(store.ask('journal', null)).toEqual(applied);
      }
    }),
  );
});

test('replies are retained only until the client acknowledges them', () => {
  const store = new Store([journal]);
  const id = store.open();
  const replies = (): number => all(store.tree).filter(([key]) => key.startsWith('sessions/r/')).length;
  for (let sequence = 1; sequence <= 50; sequence++)
    store.applyRaw('journal', 0, { id, sequence, ackedBelow: 1 });
  expect(replies()).toBe(Math.ceil(51 / REPLIES_PER_RECORD));
  store.applyRaw('journal', 0, { id, sequence: 51, ackedBelow: 41 });
  expect(replies()).toBe(Math.ceil(51 / REPLIES_PER_RECORD) - Math.floor(41 / REPLIES_PER_RECORD));
  store.run('sessions', { kind: 'close', id });
  expect(all(store.tree).filter(([key]) => key.startsWith('sessions/'))).toEqual([['sessions/n', 0]]);
});

test('the stored replies do not depend on how often a node persists its state', () => {
  const [often, seldom] = [true, false].map((isStoredEachTime) => {
    const store = new Store([journal]);
    const id = store.open();
    const send = (sequence: number, ackedBelow: number): void => {
      store.applyRaw('journal', 'x', { id, sequence, ackedBelow });
      if (isStoredEachTime) all(store.tree);
    };
    send(SESSION_WINDOW, 1);
    all(store.tree);
    // Each of these commands moves the window.
    send(SESSION_WINDOW + REPLIES_PER_RECORD, SESSION_WINDOW + 1);
    send(SESSION_WINDOW + REPLIES_PER_RECORD + 1, SESSION_WINDOW + REPLIES_PER_RECORD);
    return all(store.tree);
  });
  expect(seldom).toEqual(often);
});

test('an expired or closed session rejects all commands, including retries', () => {
  const store = new Store([journal]);
  const id = store.open(1000);
  const stamp = { id, sequence: 1, ackedBelow: 1 };
  expect(codeOf(store.applyRaw('journal', 'a', stamp))).toBe('applied');
  store.timeMs += 1000;
  expect(codeOf(store.applyRaw('journal', 'a', stamp))).toBe('SESSION_EXPIRED');
  expect(codeOf(store.applyRaw('sessions', { kind: 'keep-alive', id }, undefined))).toBe('SESSION_EXPIRED');
  const other = store.open(1000);
  store.run('sessions', { kind: 'close', id: other });
  expect(codeOf(store.applyRaw('journal', 'b', { id: other, sequence: 1, ackedBelow: 1 }))).toBe(
    'SESSION_EXPIRED',
  );
  expect(store.run('sessions', { kind: 'close', id: other })).toEqual({
    kind: 'closed',
    id: other,
    existed: false,
  });
  expect(store.ask('journal', null)).toEqual(['a']);
});

test('a session stays alive while its client sends commands or keep-alives', () => {
  const store = new Store([journal]);
  const busy = store.open(1000);
  const renewed = store.open(1000);
  const idle = store.open(1000);
  for (let sequence = 1; sequence <= 20; sequence++) {
    store.timeMs += 800;
    expect(codeOf(store.applyRaw('journal', 0, { id: busy, sequence, ackedBelow: sequence }))).toBe(
      'applied',
    );
    expect(codeOf(store.applyRaw('sessions', { kind: 'keep-alive', id: renewed }, undefined))).toBe(
      'applied',
    );
  }
  const list = store.ask<SessionsQueryResult>('sessions', { kind: 'list' });
  expect(list.kind === 'list' ? list.sessions.map(({ id }) => id) : []).toEqual([busy, renewed]);
  expect(store.ask('sessions', { kind: 'count' })).toEqual({ kind: 'count', count: 2 });
  expect(openSessions(store.tree)).toBe(2);
  expect(idle).toBeGreaterThan(renewed);
});

test('a command updates the deadline index only if the deadline moves far enough', () => {
  const store = new Store([journal]);
  const id = store.open(80_000);
  const deadline = (): string | undefined =>
    all(store.tree).find(([key]) => key.startsWith('sessions/d/'))?.[0];
  const was = deadline();
  store.timeMs += 10_000;
  store.applyRaw('journal', 0, { id, sequence: 1, ackedBelow: 1 });
  expect(deadline()).toBe(was);
  store.timeMs += 1;
  store.applyRaw('journal', 0, { id, sequence: 2, ackedBelow: 1 });
  expect(deadline()).not.toBe(was);
});

test('a client with too many unacknowledged replies gets TOO_BUSY until it acknowledges one', () => {
  const store = new Store([journal]);
  const id = store.open();
  const send = (sequence: number, ackedBelow: number): string =>
    codeOf(store.applyRaw('journal', 0, { id, sequence, ackedBelow }));
  expect(send(SESSION_WINDOW, 1)).toBe('applied');
  expect(send(SESSION_WINDOW + 1, 1)).toBe('TOO_BUSY');
  expect(send(SESSION_WINDOW + 1, 2)).toBe('applied');
});

test('the number of sessions is limited, and closing one allows another', () => {
  const store = new Store([journal]);
  const first = store.open();
  for (let count = 1; count < SESSIONS_MAX; count++) store.open();
  expect(codeOf(store.applyRaw('sessions', { kind: 'open', ttlMs: 1000 }, undefined))).toBe('SESSION_LIMIT');
  store.run('sessions', { kind: 'close', id: first });
  const last = store.open();
  store.timeMs += 3_600_000;
  // Only some of the expired sessions have been removed so far, but all of them reject commands.
  expect(codeOf(store.applyRaw('journal', 0, { id: last, sequence: 1, ackedBelow: 1 }))).toBe(
    'SESSION_EXPIRED',
  );
  expect(openSessions(store.tree)).toBeGreaterThan(0);
  let rounds = 0;
  while (store.root.nextDeadlineMs(store.tree) !== undefined) {
    store.applyRaw('clock', null, undefined);
    rounds++;
  }
  expect(rounds).toBeGreaterThan(1);
  expect(rounds).toBeLessThan(10);
  expect(openSessions(store.tree)).toBe(0);
});

test('a command with a missing session or an invalid stamp is rejected', () => {
  const store = new Store([journal]);
  const id = store.open();
  expect(codeOf(store.applyRaw('journal', 0, undefined))).toBe('SESSION_EXPIRED');
  const wrong: SessionStamp[] = [
    { id, sequence: 0, ackedBelow: 1 },
    { id, sequence: 1.5, ackedBelow: 1 },
    { id, sequence: 1, ackedBelow: 2 },
    { id, sequence: Number.NaN, ackedBelow: 1 },
    { id: -1, sequence: 1, ackedBelow: 1 },
  ];
  for (const stamp of wrong) {
    expect(codeOf(store.applyRaw('journal', 0, stamp))).toBe('SEQUENCE_STALE');
  }
  expect(store.ask('journal', null)).toEqual([]);
});

test('a cluster restored from a copy does not reuse session ids', () => {
  const store = new Store([journal]);
  const body = { kind: 'open', ttlMs: 10_000 };
  const open = (seed: number): number => {
    const command = { machine: 'sessions', session: undefined, body };
    const drawn = bodyForLog(command, new SeededRandom(seed));
    const outcome = store.applyRaw('sessions', drawn, undefined);
    return outcome.kind === 'applied' ? (outcome.result as { readonly id: number }).id : 0;
  };
  // Members of an older release use the log index as the id, so all members do until the version is raised.
  expect(open(1)).toBe(1);
  store.applyRaw('clock', { raiseTo: PROTOCOL_6 }, undefined);
  const copy = reload(all(store.tree));
  const before = [open(1), open(2), open(2)];
  store.tree = new RecordTree(copy);
  const after = [open(3), open(4)];
  expect(new Set([...before, ...after]).size).toBe(5);
  for (const id of [...before, ...after]) {
    expect(id).toBeGreaterThan(2 ** 47 - 1);
    expect(id).toBeLessThanOrEqual(WIRE_INTEGER_MAX);
  }
});
