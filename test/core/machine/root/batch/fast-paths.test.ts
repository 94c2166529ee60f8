/**
 * Compares the fast paths of a put with the general path, over everything that decides between them. `plain-put.test.ts`
 * does so for long sequences and for the sizes of the encoding.
 */

import { expect, test } from 'vitest';
import type { CommandOutcome } from '../../../../../src/core/machine/framework/command.ts';
import { parseUnion } from '../../../../../src/core/machine/framework/parse.ts';
import { SINCE } from '../../../../../src/core/machine/framework/since.ts';
import {
  type BatchResult,
  packBatch,
  unpackOutcomes,
} from '../../../../../src/core/machine/root/batch/batch-requests.ts';
import { VALUE_BYTES_MAX } from '../../../../../src/core/machine/root/batch/put-encoding.ts';
import {
  COMMAND_STEP,
  EntryProgress,
} from '../../../../../src/core/machine/root/time-limit/entry-progress.ts';
import { unpackTxnResult } from '../../../../../src/core/machine/root/txn/txn-batch-requests.ts';
import {
  IDEMPOTENCY_KEY_PREFIX,
  KEY_BYTES_MAX,
} from '../../../../../src/core/machine/store/keys/kv-limits.ts';
import type { KvPut } from '../../../../../src/core/machine/store/keys/kv-types.ts';
import { kvCommandReaders, parsePut } from '../../../../../src/core/machine/store/kv/kv-parse.ts';
import { isBatchWrite, isPlainPut } from '../../../../../src/core/machine/store/kv/kv-requests.ts';
import type { RecordSpace } from '../../../../../src/core/records/record-space.ts';
import { RecordTree } from '../../../../../src/core/records/record-tree.ts';
import { PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';
import { msgpackCodec } from '../../../../../src/lib/codec/msgpack-codec.ts';
import { auditLine } from '../../../../../src/node/audit/audit-line.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { all, Store } from '../../store.ts';

const LEASE = 'lease-id';
const MACHINES = builtInMachines();
const password = {
  algorithm: 'scrypt',
  cost: 32_768,
  blockSize: 8,
  parallelization: 1,
  salt: new Uint8Array(16),
  hash: new Uint8Array(32),
};

/** A new option of a put does not compile until it has a value here. */
const OPTIONS: Required<Omit<KvPut, 'kind' | 'key' | 'value'>> = {
  ttlMs: 60_000,
  lease: LEASE,
  keepTtl: true,
  previous: true,
  expect: { version: 1 },
  fence: { lock: 'lock', token: 1 },
};
const EACH_OPTION = Object.entries(OPTIONS).map(([name, value]) => ({ [name]: value }));

type Command = readonly [machine: string, body: object];

const withAuth = (mode: string): readonly Command[] => [
  ['kvorum-auth', { kind: 'put-user', name: 'root', roles: ['admin'], password, secret: new Uint8Array(32) }],
  [
    'kvorum-auth',
    { kind: 'put-role', name: 'a', rights: [{ machine: 'kv', may: 'write', from: 'a', to: 'b' }] },
  ],
  ['kvorum-auth', { kind: 'put-user', name: 'ada', roles: ['a'], password }],
  ['kvorum-auth', { kind: 'set-mode', mode }],
];

/** What may concern a put besides its key's record. The last test fails if a put uses records that none of these writes. */
const CONDITIONS: Readonly<Record<string, readonly Command[]>> = {
  'a kept prefix': [['kvorum-past', { kind: 'keep-prefix', prefix: 'a/', revisionsMax: 1_000 }]],
  'a quota': [['kvorum-quota', { kind: 'limit-keys', prefix: 'a/', keysMax: 16, bytesMax: 30_000 }]],
  'an import': [['kvorum-past', { kind: 'begin-import', source: 'etcd', revision: 1 }]],
  'a lock': [['kvorum-lock', { kind: 'acquire', name: 'lock', lease: LEASE, request: 1, holders: 1 }]],
  'an audit log': withAuth('observe'),
  permissions: withAuth('on'),
};

/** The commands that give a key each kind of record. */
const RECORDS: readonly ((put: KvPut) => readonly object[])[] = [
  () => [],
  (put) => [put],
  (put) => [put, { kind: 'delete', key: put.key }],
  (put) => [{ ...put, ttlMs: 30_000 }],
  (put) => [{ ...put, lease: LEASE }],
  (put) => [{ ...put, value: new Uint8Array(VALUE_BYTES_MAX + 1) }],
];

/** The beginning of a key, and the options of its put. `ada` may write only the first kind of key. */
const PUTS: readonly (readonly [prefix: string, options: Partial<KvPut>])[] = [
  ...['a/', 'kvorum/jobs/queue/', IDEMPOTENCY_KEY_PREFIX].flatMap((prefix) =>
    [{}, { ttlMs: OPTIONS.ttlMs }].map((options) => [prefix, options] as const),
  ),
  ['a/', { value: new Uint8Array(VALUE_BYTES_MAX + 1) }],
];

const txnOf = (put: KvPut): object => ({ kind: 'txn', success: [put] });
/** The option changes nothing, but no fast path takes it. */
const general = (put: KvPut): KvPut => ({ previous: false, ...put });

/** Each way to send a put. Those of a list must have the effects of the first. */
const FORMS: readonly (readonly ((put: KvPut) => Command)[])[] = [
  [
    (put) => ['kv', general(put)],
    (put) => ['kv', put],
    (put) => ['kv', isBatchWrite(put) ? packBatch([put]) : put],
  ],
  [
    (put) => ['kvorum-txn', txnOf(general(put))],
    (put) => ['kvorum-txn', txnOf(put)],
    (put) => [
      'kvorum-txn',
      isPlainPut(put) && isBatchWrite(put)
        ? { kind: 'txn', success: [], puts: packBatch([put]) }
        : txnOf(put),
    ],
  ],
];

interface Setting {
  readonly conditions?: readonly string[];
  readonly clusterVersion?: number;
  readonly puts?: typeof PUTS;
  /** Makes each put part of a restore or of a skipped entry. */
  readonly progress?: (revision: number) => Partial<EntryProgress>;
}

/** Notes the spaces that are used while `used` is set. */
class ObservedTree extends RecordTree {
  used: Set<string> | undefined;

  override space(name: string): RecordSpace {
    this.used?.add(name);
    return super.space(name);
  }
}

/** Makes each put on each kind of record. Returns the outcomes, audit lines and records, and the spaces that the puts used. */
function observe(setting: Setting, form: (put: KvPut) => Command) {
  const { conditions = [], clusterVersion = PROTOCOL_VERSION, puts = PUTS } = setting;
  const store = new Store(MACHINES);
  const tree = new ObservedTree([], { codec: msgpackCodec, openRecordsMax: 2 });
  store.tree = tree;
  store.tick({ raiseTo: clusterVersion });
  const sessionOf = (user: string): number => {
    const opening = { kind: 'open', ttlMs: 60_000, by: { user, address: '127.0.0.1' } };
    return (store.applyRaw('sessions', opening, undefined) as { result: { id: number } }).result.id;
  };
  let sequence = 0;
  const send = (id: number, [machine, body]: Command): CommandOutcome | string => {
    const parsed = store.root.parseCommand(machine, body);
    if (parsed.kind !== 'parsed') return parsed.message;
    return store.applyRaw(machine, parsed.value, { id, sequence: ++sequence, ackedBelow: sequence });
  };
  store.run('kvorum-lease', { kind: 'grant', ttlMs: 60_000, id: LEASE });
  for (const [machine, body] of conditions.flatMap((name) => CONDITIONS[name]!)) store.run(machine, body);
  const [root, ada] = [sessionOf('root'), sessionOf('ada')];
  const seen: unknown[] = [];
  const used = new Set<string>();
  store.observer = (change) => void seen.push(auditLine(change));
  for (const [prefix, options] of puts) {
    for (const commandsOf of RECORDS) {
      const put: KvPut = { kind: 'put', key: `${prefix}${sequence}`, value: Uint8Array.of(1) };
      for (const body of commandsOf(put)) send(root, ['kv', body]);
      tree.used = used;
      store.progress =
        setting.progress && Object.assign(new EntryProgress(), setting.progress(store.revision));
      seen.push(unpacked(send(ada, form({ ...put, value: Uint8Array.of(2, 3), ...options }))));
      store.progress = undefined;
      tree.used = undefined;
    }
  }
  // A session stores the outcome in the form in which it is sent.
  const records = all(tree).filter(([key]) => !key.startsWith('sessions/'));
  const lines = records.map(
    ([key, value]) => `${key} ${Buffer.from(msgpackCodec.encode(value)).toString('latin1')}`,
  );
  return { seen, lines, used, tree };
}

function unpacked(outcome: CommandOutcome | string): unknown {
  if (typeof outcome === 'string' || outcome.kind !== 'applied') return outcome;
  if (Array.isArray(outcome.result)) return unpackOutcomes(outcome.result as BatchResult)[0];
  return { kind: 'applied', result: unpackTxnResult(outcome.result), revision: outcome.revision };
}

const NAMES = Object.keys(CONDITIONS);
const ALL_OPTIONS = EACH_OPTION.map((options) => ['a/', options] as const);
const SETTINGS: Readonly<Record<string, Setting>> = {
  'no condition': { puts: [...PUTS, ...ALL_OPTIONS] },
  ...Object.fromEntries(NAMES.map((name) => [name, { conditions: [name] }])),
  'all conditions': { conditions: NAMES },
  'all conditions but a kept prefix': { conditions: NAMES.slice(1) },
  'a version without a history': { clusterVersion: SINCE.historyEpochs - 1 },
  'the first version with a history': { clusterVersion: SINCE.historyEpochs },
  'a restore that includes the put': { progress: (revision) => ({ revisionMax: revision + 1 }) },
  'a restore that has ended': { progress: (revision) => ({ revisionMax: revision }) },
  'a skipped entry': { progress: () => ({ skipped: [COMMAND_STEP] }) },
};

test.for(Object.entries(SETTINGS))(
  'with %s, every form of a put has the effects of the general path',
  ([, setting]) => {
    for (const forms of FORMS) {
      const [expected, ...others] = forms.map((form) => observe(setting, form));
      for (const { seen, lines } of others) {
        expect(seen).toEqual(expected!.seen);
        expect(lines).toEqual(expected!.lines);
      }
    }
  },
);

test.for([
  [[], false],
  [['an audit log'], true],
] as const)('with the conditions %j, whether puts are audited is %s', ([conditions, isAudited]) => {
  const { seen } = observe({ conditions, puts: PUTS.slice(0, 1) }, (put) => ['kv', put]);
  expect(seen.length > RECORDS.length).toBe(isAudited);
});

test('each space that a put uses on any path has records in the comparison', () => {
  const setting = {
    conditions: NAMES.filter((name) => name !== 'permissions'),
    puts: [...PUTS, ...ALL_OPTIONS],
  };
  for (const form of FORMS.flat()) {
    const { used, tree } = observe(setting, form);
    // Transactions have no records of their own.
    used.delete('kvorum-txn');
    expect([...used].filter((name) => tree.space(name).size === 0)).toEqual([]);
  }
});

test('the fast parser accepts exactly the valid puts without options, with the result of the general parser', () => {
  const valueBytesMax = 2;
  const readers = kvCommandReaders(valueBytesMax);
  const keys = [
    '',
    'a',
    'ÿ',
    'Ā',
    'a'.repeat(KEY_BYTES_MAX),
    'a'.repeat(KEY_BYTES_MAX + 1),
    ['a'],
    undefined,
  ];
  const values = [0, valueBytesMax, valueBytesMax + 1].map((length) => new Uint8Array(length));
  const commands = ['put', 'delete'].flatMap((kind) =>
    keys.flatMap((key) => [...values, 'a', [1], undefined].map((value) => ({ kind, key, value }))),
  );
  for (const command of [...commands, null, undefined, 'put']) {
    const parsed = parseUnion('kv command', command, readers);
    const isPut = parsed.kind === 'parsed' && parsed.value.kind === 'put';
    expect(parsePut(command, valueBytesMax)).toEqual(isPut ? parsed : undefined);
  }
  for (const options of [...EACH_OPTION, { unknown: 1 }])
    expect(parsePut({ kind: 'put', key: 'a', value: values[0], ...options }, valueBytesMax)).toBeUndefined();
});
