/**
 * The rule: no plaintext that is written after `protect` is in any node's files, log lines or backups, and each current
 * reader gets the last value.
 */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { readKeySnapshot } from '../../../src/client/mvcc/replace-keys.ts';
import { createRule } from '../../../src/client/secrets/secret-cipher.ts';
import { op } from '../../../src/client/txn/operations.ts';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { cases } from '../../support/cases.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { clientOf } from '../fixture.ts';
import { createReader, type Reader } from './readers.ts';

/** Begins each value that must stay out of the nodes. */
const HIDDEN = 'hidden-text-';

type Write = (client: Client, key: string, value: string | Uint8Array) => Promise<unknown>;

const fillers = (count: number): readonly string[] => Array.from({ length: count }, (_, at) => `other/${at}`);

/** The paths that store a value. Each must refuse plaintext, and store ciphertext. */
const WRITES: Readonly<Record<string, Write>> = {
  put: ({ kv }, key, value) => kv.put(key, value),
  'put in a batch': ({ kv }, key, value) =>
    Promise.all([...fillers(2).map((each) => kv.put(each, '')), kv.put(key, value)]),
  'put with an option in a batch': ({ kv }, key, value) =>
    Promise.all([kv.put('other/0', ''), kv.put(key, value, { keepTtl: true })]),
  'compare-and-swap': async ({ kv }, key, value) =>
    kv.compareAndSet(key, { modRevision: (await kv.get(key))?.modRevision ?? 0 }, value),
  transaction: (client, key, value) => client.txn().do(op.put(key, value)).commit(),
  'else branch': (client, key, value) =>
    client.txn().if('missing', 'exists').else(op.put(key, value)).commit(),
  'nested transaction': (client, key, value) => {
    const inner = client.txn().do(op.put(key, value)).request;
    return client.machine('kvorum-txn').command({ kind: 'txn', success: [inner] });
  },
  'packed transaction': (client, key, value) =>
    client
      .txn()
      .do([...fillers(64).map((each) => op.put(each, '')), op.put(key, value)])
      .commit(),
  transact: (client, key, value) => client.transact(async (tx) => tx.put(key, value)),
};

/** The paths that bring a value into the log without storing it as a secret. Each must be refused. */
const LEAKS: Readonly<Record<string, Write>> = {
  'expected value': ({ kv }, key, value) => kv.compareAndDelete(key, { value }),
  comparison: (client, key, value) =>
    client.txn().if(key, 'value', '=', value).do(op.put('other/0', '')).commit(),
  'comparison of a wider range': (client, _, value) =>
    client.txn().if({ prefix: 'p' }, 'value', '=', value).do(op.put('other/0', '')).commit(),
  counter: ({ locks }, key) => locks.counter(key).add(1),
  'import of etcd': (client, key, value) => {
    const keys = [{ key, value: Buffer.from(value), createRevision: 1, modRevision: 1, version: 1 }];
    return client.machine('kvorum-past').command({ kind: 'import', revision: 0, keys, deleted: [] });
  },
};

const name = fc.constantFrom('a', 'b');
const readerSet = fc.subarray([0, 1, 2], { minLength: 1 });
const step = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant('plain'),
      name,
      path: fc.constantFrom(...Object.keys({ ...WRITES, ...LEAKS })),
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('encrypted'),
      name,
      path: fc.constantFrom(...Object.keys(WRITES)),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('readers'), name, readerSet }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('rollback'), at: fc.nat() }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('failover') }) },
);
const program = fc.record({
  hasPlaintext: fc.boolean(),
  readerSet,
  steps: fc.array(step, { minLength: 8, maxLength: 16 }),
});

type Program = typeof program extends fc.Arbitrary<infer Value> ? Value : never;

interface Setting {
  readonly cluster: InProcessCluster;
  readonly readers: readonly (Reader & { readonly client: Client })[];
  /** Has the identities of all readers. */
  readonly admin: Client;
  /** Has no identity. */
  readonly writer: Client;
}

test('generated programs leave no plaintext on any node, and each current reader gets the last value', async () => {
  await using cluster = await InProcessCluster.create(3);
  cluster.isOnDisk = true;
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id)));
  const { endpoints } = cluster;
  const keys = await Promise.all([0, 1, 2].map(() => createReader()));
  const readers = keys.map((each) => ({
    ...each,
    client: clientOf(endpoints, { identityFile: each.identityFile }),
  }));
  const cwd = temporaryDirectory();
  writeFileSync(join(cwd, 'all.key'), keys.map(({ identity }) => identity).join('\n'));
  const setting = {
    cluster,
    readers,
    admin: clientOf(endpoints, { identityFile: join(cwd, 'all.key') }),
    writer: clientOf(endpoints),
  };
  await setting.writer.kv.put('control', 'control-text');
  let count = 0;
  const everyPath = Object.keys({ ...WRITES, ...LEAKS }).map(
    (path) => ({ kind: 'plain', name: 'a', path }) as const,
  );
  await fc.assert(
    fc.asyncProperty(program, (each) => runProgram(setting, `p${count++}/`, each)),
    {
      numRuns: cases(18),
      examples: [[{ hasPlaintext: false, readerSet: [0], steps: everyPath }]],
      endOnFailure: true,
    },
  );
  const backup = await (
    await fetch(`http://${cluster.address(await cluster.leader())}/backup`, { method: 'POST' })
  ).bytes();
  await Promise.all([1, 2, 3].map((id) => cluster.stop(id)));
  for (const text of [
    Buffer.from(backup).toString('latin1'),
    ...[1, 2, 3].map((id) => filesOf(cluster.path(id))),
  ])
    expect([text.includes('control-text'), text.includes(HIDDEN)]).toEqual([true, false]);
  expect(JSON.stringify(cluster.events)).not.toContain(HIDDEN);
});

async function runProgram(
  setting: Setting,
  prefix: string,
  { hasPlaintext, steps, ...first }: Program,
): Promise<void> {
  const { cluster, readers, admin, writer } = setting;
  const recipientsOf = (set: readonly number[]): readonly string[] => set.map((at) => readers[at]!.recipient);
  let current = first.readerSet;
  let values = await protectInRace(setting, prefix, recipientsOf(current), { hasPlaintext });
  const states: { readonly revision: number; readonly values: typeof values }[] = [];
  for (const [at, each] of steps.entries()) {
    states.push({ revision: (await writer.kv.read('control')).revision, values });
    const value = `${HIDDEN}${at}`;
    const key = 'name' in each ? prefix + each.name : '';
    if (each.kind === 'plain') {
      const error = await { ...WRITES, ...LEAKS }[each.path]!(writer, key, value).catch(
        (thrown: unknown) => thrown,
      );
      expect(error).toMatchObject({ code: 'BAD_REQUEST', message: expect.stringContaining('is secret') });
      expect(String(error)).not.toContain(HIDDEN);
    } else if (each.kind === 'encrypted') {
      await WRITES[each.path]!(writer, key, await writer.secrets.encrypt(key, value));
      values = { ...values, [key]: value };
    } else if (each.kind === 'readers') {
      // Whichever of the two enters the log first, the value ends up encrypted to the readers of that moment.
      const change = admin.secrets.protect(prefix, recipientsOf(each.readerSet));
      const [changed] = await Promise.all([
        change.then(() => true, isConflict),
        writer.secrets.put(key, value),
      ]);
      if (changed) current = each.readerSet;
      values = { ...values, [key]: value };
    } else if (each.kind === 'rollback') {
      const state = states[each.at % states.length]!;
      expect(await admin.past.rollback({ prefix }, state.revision)).toMatchObject({ kind: 'replaced' });
      ({ values } = state);
    } else {
      const leader = await cluster.leader();
      await cluster.stop(leader);
      await cluster.startNode(leader);
    }
    for (const [index, { client }] of readers.entries())
      for (const stored of [`${prefix}a`, `${prefix}b`]) {
        const read = await client.secrets.get(stored).then(
          (entry) => entry?.text(),
          ({ code }: StoreError) => code,
        );
        expect(read).toBe(values[stored] && (current.includes(index) ? values[stored] : 'DENIED'));
      }
  }
}

/** Protects a prefix while plaintext is put right behind that command. Returns the prefix's values. */
async function protectInRace(
  { admin }: Setting,
  prefix: string,
  recipients: readonly string[],
  { hasPlaintext }: { readonly hasPlaintext: boolean },
): Promise<Readonly<Record<string, string>>> {
  if (hasPlaintext) {
    await admin.kv.put(`${prefix}a`, 'earlier');
    await admin.secrets.protect(prefix, recipients);
    return { [`${prefix}a`]: 'earlier' };
  }
  // For an empty prefix, the command is sent before `protectKeys` returns.
  const [rule, snapshot] = [
    await createRule(prefix, recipients),
    await readKeySnapshot(admin.kv, { prefix }, {}),
  ];
  const protecting = admin.secrets.protectKeys(rule, snapshot, {});
  await expect(admin.kv.put(`${prefix}b`, `${HIDDEN}race`)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  await protecting;
  return {};
}

function isConflict(error: unknown): false {
  expect(error).toMatchObject({ code: 'TOO_BUSY', outcome: 'not-applied' });
  return false;
}

function filesOf(directory: string): string {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((each) =>
    each.isFile(),
  );
  return files.map((file) => readFileSync(join(file.parentPath, file.name), 'latin1')).join('');
}
