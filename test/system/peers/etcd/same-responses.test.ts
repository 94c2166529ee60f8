/** Differential test: sends the same calls to etcd and to Kvorum, and compares the responses. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  type Draft,
  type Message,
  MESSAGES,
  type MessageName,
} from '../../../../src/apps/etcd/messages/messages.ts';
import { EtcdFixture } from '../../../apps/etcd/etcd-fixture.ts';
import { GrpcCaller } from '../../../apps/etcd/grpc-caller.ts';
import { RealEtcd } from './real-etcd.ts';

const bytes = (text: string): Buffer => Buffer.from(text);

/**
 * A request message. Its revisions are offsets from the current revision, since the two servers start at different
 * revisions.
 */
type Payload = { readonly [name: string]: unknown };

const key = fc.constantFrom('a', 'b', 'c', 'd/1', 'd/2', 'e').map(bytes);
const end = fc.constantFrom('', '', 'c', 'd0', '\0', 'a').map(bytes);
const value = fc.constantFrom('', '1', '2', '10').map(bytes);
const lease = fc.constantFrom(0n, 0n, 0n, 7n, 8n);
const rarely = fc.integer({ min: 0, max: 5 }).map((drawn) => drawn === 0);
const ago = fc.constantFrom(undefined, undefined, undefined, 0, 1, 2, 5, -3);
const limit = fc.constantFrom(0, 0, 1, 2, 9);

const put = fc
  .record({ key, value, lease, prev_kv: fc.boolean(), ignore_value: rarely, ignore_lease: rarely })
  // If a request has two errors, a server may report either.
  .filter((each) => each.lease === 0n || !each.ignore_value);
const deletion = fc.record({ key, range_end: end, prev_kv: fc.boolean() });
const range = fc.record({
  key,
  range_end: end,
  limit,
  revision: ago,
  sort_order: fc.constantFrom('NONE', 'ASCEND', 'DESCEND'),
  // Entries that compare equal may be in any order, so sort only by fields that differ.
  sort_target: fc.constantFrom('KEY', 'KEY', 'CREATE', 'MOD'),
  serializable: fc.boolean(),
  keys_only: rarely,
  count_only: rarely,
  min_mod_revision: ago,
  max_create_revision: ago,
});
const compare = fc.oneof(
  fc.record({ key, range_end: end, result: comparator(), target: fc.constant('VALUE'), value }),
  fc.record({ key, result: comparator(), target: fc.constant('VERSION'), version: fc.nat(3) }),
  fc.record({ key, result: comparator(), target: fc.constant('MOD'), mod_revision: ago }),
  fc.record({
    key,
    range_end: end,
    result: comparator(),
    target: fc.constant('CREATE'),
    create_revision: fc.constant(0),
  }),
  fc.record({ key, result: comparator(), target: fc.constant('LEASE'), lease }),
);
/** Whether a nested transaction may delete a key that an earlier one may put, a conflict that etcd fails to detect. */
function isMissedByEtcd(steps: readonly unknown[]): boolean {
  const nested = steps.map((step) => JSON.stringify((step as Payload)['request_txn'] ?? null, plain));
  const firstPut = nested.findIndex((text) => text.includes('request_put'));
  return firstPut >= 0 && nested.slice(firstPut + 1).some((text) => text.includes('request_delete_range'));
}

/** JSON replacer that writes bigints as strings. */
function plain(_: string, value: unknown): unknown {
  return typeof value === 'bigint' ? String(value) : value;
}

const { txn } = fc.letrec((tie) => ({
  txn: fc
    .record({
      compare: fc.array(compare, { maxLength: 2 }),
      success: fc.array(tie('step'), { maxLength: 3 }),
      failure: fc.array(tie('step'), { maxLength: 3 }),
    })
    .filter(({ success, failure }) => !isMissedByEtcd(success) && !isMissedByEtcd(failure)),
  step: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    put.map((request_put) => ({ request_put })),
    // In Kvorum, a transaction that writes can read only the current revision.
    range.map((request_range) => ({ request_range: { ...request_range, revision: undefined } })),
    // etcd fails to detect a put that follows the deletion of an unbounded range.
    deletion
      .filter(({ range_end }) => !range_end.equals(bytes('\0')))
      .map((request_delete_range) => ({ request_delete_range })),
    tie('txn').map((request_txn) => ({ request_txn })),
  ),
}));

const call = fc.oneof(
  { weight: 4, arbitrary: of('KV/Put', 'PutRequest', 'PutResponse', put) },
  { weight: 4, arbitrary: of('KV/Range', 'RangeRequest', 'RangeResponse', range) },
  { weight: 2, arbitrary: of('KV/DeleteRange', 'DeleteRangeRequest', 'DeleteRangeResponse', deletion) },
  { weight: 4, arbitrary: of('KV/Txn', 'TxnRequest', 'TxnResponse', txn as fc.Arbitrary<Payload>) },
  {
    weight: 1,
    arbitrary: of('KV/Compact', 'CompactionRequest', 'EmptyResponse', fc.record({ revision: ago })),
  },
  {
    weight: 2,
    arbitrary: of(
      'Lease/LeaseGrant',
      'LeaseGrantRequest',
      'LeaseGrantResponse',
      fc.record({ ID: fc.constantFrom(7n, 8n), TTL: fc.constantFrom(100, 1) }),
    ),
  },
  {
    weight: 1,
    arbitrary: of(
      'Lease/LeaseRevoke',
      'LeaseNamed',
      'EmptyResponse',
      fc.record({ ID: fc.constantFrom(7n, 8n) }),
    ),
  },
);

interface Call {
  readonly path: string;
  readonly request: MessageName;
  readonly responseName: MessageName;
  readonly payload: Payload;
}

function of(
  path: string,
  request: MessageName,
  responseName: MessageName,
  payload: fc.Arbitrary<Payload>,
): fc.Arbitrary<Call> {
  return payload.map((each) => ({
    path: `/etcdserverpb.${path}`,
    request,
    responseName,
    payload: each,
  }));
}

function comparator(): fc.Arbitrary<string> {
  return fc.constantFrom('EQUAL', 'GREATER', 'LESS', 'NOT_EQUAL');
}

/** One of the two servers, and the revision that it has reached. */
class ServerUnderTest {
  readonly #caller: GrpcCaller;
  #revision = 0;
  /** Revision at the start of a test case. */
  #first = 0;

  constructor(address: string) {
    this.#caller = new GrpcCaller(address);
  }

  async begin(): Promise<void> {
    for (const ID of [7n, 8n])
      await this.#caller
        .ask('/etcdserverpb.Lease/LeaseRevoke', 'LeaseNamed', { ID }, 'EmptyResponse')
        .catch(() => undefined);
    const all = { key: bytes('\0'), range_end: bytes('\0') };
    const path = '/etcdserverpb.KV/DeleteRange';
    await this.#caller.ask('/etcdserverpb.KV/Put', 'PutRequest', { key: bytes('x') }, 'PutResponse');
    const { header } = await this.#caller.ask(path, 'DeleteRangeRequest', all, 'DeleteRangeResponse');
    this.#revision = header!.revision;
    this.#first = this.#revision;
  }

  /** Sends a call, and returns the normalized response, with revisions counted from the start of the test case. */
  async send({ path, request, responseName, payload }: Call): Promise<unknown> {
    const draft = this.#withAbsoluteRevisions(payload) as Draft<'PutRequest'>;
    try {
      const found = await this.#caller.ask(path, request as 'PutRequest', draft, responseName);
      const { header } = found as Message<'EmptyResponse'>;
      // A lease operation advances the revision on only one of the two servers.
      if (!path.includes('Lease')) this.#revision = header!.revision;
      const json = (MESSAGES[responseName] as { toJson(message: unknown): unknown }).toJson(found);
      // The history of a deleted key does not record its lease.
      return this.#normalize(json, { hasLeases: payload['revision'] === undefined });
    } catch (error) {
      const { code, details } = error as { code: number; details: string };
      // Several operations may be invalid, and the servers may report different ones.
      return path.endsWith('/Txn') ? 'refused' : `${code} ${details}`;
    }
  }

  /** Converts revision offsets to absolute revisions. */
  #withAbsoluteRevisions(payload: unknown): unknown {
    if (Array.isArray(payload)) return payload.map((each) => this.#withAbsoluteRevisions(each));
    if (typeof payload !== 'object' || payload === null || payload instanceof Uint8Array) return payload;
    return Object.fromEntries(
      Object.entries(payload).map(([name, each]) =>
        name.endsWith('revision') && typeof each === 'number' && name !== 'create_revision'
          ? [name, Math.max(1, this.#revision - each)]
          : [name, this.#withAbsoluteRevisions(each)],
      ),
    );
  }

  /** Normalizes a response. */
  #normalize(json: unknown, { hasLeases = true } = {}): unknown {
    if (Array.isArray(json)) return json.map((each) => this.#normalize(each, { hasLeases }));
    if (typeof json !== 'object' || json === null) return json;
    return Object.fromEntries(
      Object.entries(json).flatMap(([name, each]) => {
        if (['cluster_id', 'member_id', 'raft_term'].includes(name) || (!hasLeases && name === 'lease'))
          return [];
        if (name.endsWith('revision')) return [[name, Number(each) - this.#first]];
        return [[name, this.#normalize(each, { hasLeases })]];
      }),
    );
  }
}

test('key and lease calls return the same responses as etcd', async () => {
  await using etcd = await RealEtcd.start();
  const kvorum = await EtcdFixture.start();
  const [theirs, own] = [new ServerUnderTest(etcd.address), new ServerUnderTest(kvorum.address)];
  await fc.assert(
    fc.property(fc.array(call, { minLength: 1, maxLength: 12 }), async (calls) => {
      await theirs.begin();
      await own.begin();
      for (const each of calls)
        expect([each.path, await own.send(each)]).toEqual([each.path, await theirs.send(each)]);
    }),
    { numRuns: 100 },
  );
});
