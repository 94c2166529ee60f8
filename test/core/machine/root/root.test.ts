import { expect, test } from 'vitest';
import type { AnyMachine } from '../../../../src/core/machine/framework/machine.ts';
import { readClusterNumber, readRootState } from '../../../../src/core/machine/framework/root-records.ts';
import { createRoot } from '../../../../src/core/machine/root/root.ts';
import { createKv } from '../../../../src/core/machine/store/kv/kv.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { sizeOf } from '../../../../src/core/records/size-of.ts';
import { InvariantError } from '../../../../src/lib/base/assert.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { builtInMachines } from '../../../../src/node/built-in-machines.ts';
import { PROTOCOL_11, PROTOCOL_12 } from '../../../support/protocols.ts';
import { all, Store } from '../store.ts';

/** Returns a state machine that fails in the way that its command specifies. */
function machine(name: string, overrides: Partial<AnyMachine> = {}): AnyMachine {
  return {
    name,
    parseCommand: (value) => ({ kind: 'parsed', value }),
    parseQuery: (value) => ({ kind: 'parsed', value }),
    apply: (records, command) => {
      records.put('touched', 1);
      switch (command) {
        case 'error':
          throw new Error('no luck');
        case 'type-error':
          return (undefined as unknown as { applied: never }).applied;
        case 'invariant':
          throw new InvariantError('as asked');
        case 'bad-result':
          return { result: new Date(0), events: [] };
        case 'bad-record':
          records.put('bad', undefined);
          return { result: null, events: [] };
        case 'bad-event':
          return { result: null, events: [{ kind: 'x', key: '\u0100', value: null }] };
        default:
          return { result: null, events: [{ kind: 'x', key: 'k', value: command }] };
      }
    },
    query: (_, query) => {
      if (query === 'error') throw new Error('no luck');
      return query;
    },
    ...overrides,
  };
}

function ringing(name: string): AnyMachine {
  return machine(name, { expire: () => [{ kind: 'rang', key: name, value: 1 }] });
}

test('a command whose state machine throws changes nothing, and a retry gets the same error', () => {
  const store = new Store([machine('user')]);
  const id = store.open();
  const before = all(store.tree).filter(([key]) => key.startsWith('user/') || key.startsWith('history/'));
  const messages = ['error', 'type-error', 'bad-result', 'bad-record', 'bad-event'].map((command, at) => {
    const stamp = { id, sequence: at + 1, ackedBelow: 1 };
    const outcome = store.applyRaw('user', command, stamp);
    expect(store.applyRaw('user', command, stamp)).toEqual(outcome);
    return outcome;
  });
  expect(messages).toMatchInlineSnapshot(`
    [
      {
        "code": "MACHINE_FAILED",
        "kind": "refused",
        "message": "user: Error: no luck",
      },
      {
        "code": "MACHINE_FAILED",
        "kind": "refused",
        "message": "user: TypeError",
      },
      {
        "code": "MACHINE_FAILED",
        "kind": "refused",
        "message": "user: PlainnessError: a record or result holds an object of a class, which is no plain value",
      },
      {
        "code": "MACHINE_FAILED",
        "kind": "refused",
        "message": "user: PlainnessError: a record or result holds undefined, which is no plain value",
      },
      {
        "code": "MACHINE_FAILED",
        "kind": "refused",
        "message": "user: PlainnessError: the key of an event holds a character above one byte",
      },
    ]
  `);
  expect(all(store.tree).filter(([key]) => key.startsWith('user/') || key.startsWith('history/'))).toEqual(
    before,
  );
  expect(store.revision).toBe(0);
  expect(store.run('user', 'fine')).toBeNull();
  expect(store.revision).toBe(1);
});

test('a failed assertion is never caught', () => {
  const store = new Store([machine('user')]);
  const id = store.open();
  expect(() => store.applyRaw('user', 'invariant', { id, sequence: 1, ackedBelow: 1 })).toThrow(
    InvariantError,
  );
});

test('an entry is applied once, in log time order, and only by a known state machine', () => {
  const root = createRoot([]);
  const tree = new RecordTree();
  const clock = { machine: 'clock', body: null, session: undefined, wallMs: 0 };
  root.apply(tree, { ...clock, timeMs: 5 }, { index: 3, term: 1 });
  expect(readRootState(tree).timeMs).toBe(5);
  expect(() => root.apply(tree, { ...clock, timeMs: 5 }, { index: 3, term: 1 })).toThrow('applied once');
  expect(() => root.apply(tree, { ...clock, timeMs: 4 }, { index: 4, term: 1 })).toThrow('never goes back');
  expect(() => root.apply(tree, { ...clock, machine: 'other', timeMs: 5 }, { index: 4, term: 1 })).toThrow(
    'other',
  );
});

test('a custom state machine cannot take the place of the collections', () => {
  expect(() => createRoot([...builtInMachines(), machine('kvorum-collection')])).toThrow(
    expect.objectContaining({ code: 'CONFIG_INVALID', advice: expect.stringContaining('Rename yours') }),
  );
});

test('reserved, duplicate and malformed state machine names are rejected', () => {
  const refuse = (...names: string[]): void =>
    expect(() => createRoot(names.map((name) => machine(name)))).toThrow(StoreError);
  refuse('kv', 'kv');
  refuse('sessions');
  refuse('clock');
  refuse('root');
  refuse('history');
  refuse('');
  refuse('Kv');
  refuse('a/b');
  refuse('1a');
  expect(createRoot([machine('b'), machine('a-1')]).machines).toEqual([
    'a-1',
    'b',
    'kvorum-machines',
    'kvorum-txn',
    'sessions',
  ]);
});

test('requests for unknown or internal state machines are rejected before they reach the log', () => {
  const store = new Store([createKv()]);
  for (const name of ['nope', 'clock', 'root', '__proto__', 'x'.repeat(1000)]) {
    expect(store.root.parseCommand(name, null).kind).toBe('unknown-machine');
    expect(store.root.parseQuery(name, null).kind).toBe('unknown-machine');
    expect(store.root.query(store.tree, name, null)).toMatchObject({
      kind: 'refused',
      code: 'UNKNOWN_MACHINE',
    });
  }
});

test('a query whose state machine throws returns an error', () => {
  const store = new Store([machine('user')]);
  expect(store.root.query(store.tree, 'user', 'error')).toEqual({
    kind: 'refused',
    code: 'MACHINE_FAILED',
    message: 'user: Error: no luck',
  });
  expect(store.root.query(store.tree, 'user', 'fine')).toEqual({
    kind: 'answered',
    result: 'fine',
    bytes: sizeOf('fine'),
    revision: 0,
  });
});

test('due deadlines are processed before the next command, in their own revision', () => {
  const alarm = machine('alarm', {
    apply: (records, command) => {
      records.put('due', command);
      return { result: null, events: [] };
    },
    expire: (records, at) => {
      records.delete('due');
      return [{ kind: 'rang', key: 'alarm', value: at.revision }];
    },
    nextDeadlineMs: (records) => records.get('due'),
  });
  const broken = machine('broken', {
    expire: (records) => {
      records.put('junk', 1);
      throw new Error('no luck');
    },
  });
  const store = new Store([alarm, broken, createKv()]);
  store.run('alarm', store.timeMs + 500);
  expect(store.root.nextDeadlineMs(store.tree)).toBe(store.timeMs + 500);
  store.timeMs += 499;
  store.run('kv', { kind: 'put', key: 'a', value: new Uint8Array(1) });
  expect(store.revision).toBe(1);
  store.timeMs += 1;
  const result = store.run('kv', { kind: 'put', key: 'a', value: new Uint8Array(1) });
  expect(result).toMatchObject({ revision: 3, version: 2 });
  expect(store.tree.get('alarm/due')).toBeUndefined();
  expect(store.tree.get('broken/junk')).toBeUndefined();
});

test('the order in which state machines are listed does not change the result', () => {
  const [left, right] = [
    [ringing('a'), ringing('b')],
    [ringing('b'), ringing('a')],
  ].map((machines) => {
    const store = new Store(machines);
    for (let at = 0; at < 3; at++) store.run('a', 'fine');
    return all(store.tree);
  });
  expect(left).toEqual(right);
});

test('a full store accepts only commands that cannot grow the state', () => {
  const { root } = new Store([createKv(), machine('user')]);
  const grows = (name: string, body: unknown): boolean =>
    root.mayGrow({ machine: name, session: undefined, body });
  expect(grows('kv', { kind: 'put' })).toBe(true);
  expect(grows('kv', { kind: 'delete' })).toBe(false);
  expect(grows('sessions', { kind: 'open' })).toBe(false);
  expect(grows('sessions', { kind: 'keep-alive' })).toBe(false);
  expect(grows('clock', null)).toBe(false);
  expect(grows('user', null)).toBe(true);
});

test('a command is assumed to grow the state if `mayGrow` throws', () => {
  const careless = machine('careless', {
    mayGrow: () => {
      throw new TypeError('no luck');
    },
  });
  const { root } = new Store([careless]);
  expect(root.mayGrow({ machine: 'careless', session: undefined, body: null })).toBe(true);
});

test("a request is rejected if its state machine's parser throws", () => {
  const careless = machine('careless', {
    parseCommand: () => {
      throw new TypeError('no luck');
    },
    parseQuery: () => {
      throw new TypeError('no luck');
    },
  });
  const root = createRoot([careless]);
  const refusal = { kind: 'malformed', code: 'BAD_REQUEST', message: 'careless: TypeError: no luck' };
  expect(root.parseCommand('careless', 1)).toEqual(refusal);
  expect(root.parseQuery('careless', 1)).toEqual(refusal);
});

test('a query that runs in steps returns its result, or fails with an error', () => {
  const walker = machine('user', {
    *query(records, query) {
      for (const [key] of records.range('', undefined)) {
        if (key === query) throw new Error(`no ${key}`);
        yield;
      }
      return query;
    },
  });
  const store = new Store([walker]);
  for (const key of ['a', 'b', 'c']) store.tree.put(`user/${key}`, 1);
  const outcomeOf = (query: unknown): unknown => {
    expect(store.root.shortQuery(store.tree, 'user', query)).toBeUndefined();
    const open = store.root.openQuery(store.tree, 'user', query);
    expect(open.advance(1)).toBeUndefined();
    store.tree.put('user/d', 1);
    const outcome = open.advance(Infinity);
    open.close();
    store.tree.delete('user/d');
    return outcome;
  };
  const failed = { kind: 'refused', code: 'MACHINE_FAILED', message: 'user: Error: no b' };
  expect(outcomeOf('b')).toEqual(failed);
  expect(store.root.query(store.tree, 'user', 'b')).toEqual(failed);
  expect(outcomeOf('d')).toMatchObject({ kind: 'answered', result: 'd', revision: 0 });
  expect(outcomeOf(undefined)).toMatchObject({ kind: 'refused', code: 'MACHINE_FAILED' });
});

test('a cluster gets its number with the first version that supports one, and keeps it', () => {
  const store = new Store([]);
  store.tick({ raiseTo: PROTOCOL_11, number: 1 });
  expect(readClusterNumber(store.tree)).toBeUndefined();
  store.tick({ raiseTo: PROTOCOL_12, number: 2 });
  store.tick({ raiseTo: PROTOCOL_12, number: 3 });
  expect(readClusterNumber(store.tree)).toBe(2);
});
