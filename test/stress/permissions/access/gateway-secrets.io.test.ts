/** The gateways' secrets are outside every range that does not start among them, and beyond permissions for keys. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { op } from '../../../../src/client/txn/operations.ts';
import {
  GATEWAY_SECRETS,
  PRIVATE_KEYS_STORE_KEY as SECRET,
  PUBLIC_KEYS_STORE_KEY as PUBLIC,
} from '../../../../src/lib/base/gateway-store-keys.ts';
import { setUpNode } from '../../../cli/set-up-node.ts';
import { clientOf, take } from '../../../client/fixture.ts';
import { addUser, outcomeOf } from './role-users.ts';

const KEYS = ['a', PUBLIC, 'kvorum/gateway/secrets', GATEWAY_SECRETS, SECRET, 'kvorum/gateway/secrets0', 'z'];
const BOUNDS = ['0', 'kvorum/', 'kvorum/gateway/', `${GATEWAY_SECRETS}a`, '~', ...KEYS].toSorted();

test('reads, comparisons, watches and deletions cover the secrets only if their range starts among them', async () => {
  const { client } = await setUpNode();
  const { kv } = client;
  const ranges = fc.subarray(BOUNDS, { minLength: 2, maxLength: 2 });
  const property = fc.property(ranges, async ([from = '', to = '']) => {
    const revisions = await Promise.all(KEYS.map(async (key) => (await kv.put(key, 'x')).revision));
    const revision = Math.max(...revisions);
    const isNamed = from.startsWith(GATEWAY_SECRETS);
    const covered = KEYS.filter(
      (key) => key >= from && key < to && (isNamed || !key.startsWith(GATEWAY_SECRETS)),
    );
    const range = { from, to };
    const read = async (options: object) => (await kv.range(range, options)).entries.map(({ key }) => key);
    for (const options of [{}, { keysOnly: true }, { revision }])
      expect(await read(options)).toEqual(covered);
    expect(await read({ reverse: true })).toEqual(covered.toReversed());
    expect(await kv.count(range)).toBe(covered.length);
    const { result } = await client.machine('kvorum-txn').command({
      kind: 'txn',
      compare: [{ ...range, target: 'count', is: '=', than: covered.length }],
      success: [{ kind: 'range', ...range, countOnly: true }],
    });
    expect(result).toMatchObject({ succeeded: true, results: [{ count: covered.length }] });

    const deleted = covered.filter((key) => from.startsWith('kvorum/') || !key.startsWith('kvorum/'));
    await client.txn().do(op.deleteRange(range)).commit();
    const left = await Promise.all(KEYS.map(async (key) => (await kv.get(key))?.key));
    expect(KEYS.filter((key) => !left.includes(key))).toEqual(deleted);
    expect(await read({ revision })).toEqual(covered);
    const watch = client.watch({ ...range, fromRevision: Math.min(...revisions) });
    const events = await take(watch, covered.length + deleted.length);
    await watch.return?.();
    expect(events.map(({ key }) => key).toSorted()).toEqual([...covered, ...deleted].toSorted());
  });
  await fc.assert(property, { numRuns: 25, examples: [[['0', '~']], [[GATEWAY_SECRETS, '~']]] });
  await kv.put(SECRET, 'x');
  const { result } = await client
    .machine('kv')
    .query({ kind: 'list', prefix: 'kvorum/gateway/', delimiter: '.' });
  expect(JSON.stringify(result)).not.toContain(GATEWAY_SECRETS);
});

test("permissions for all keys neither read the gateways' secrets nor write their keys", async () => {
  const { cluster, client: open } = await setUpNode();
  const app = await addUser(open, 'app', { own: ['kv'], read: ['gateway'], write: ['gateway'] });
  const edge = await addUser(open, 'edge', { roles: ['gateway'] });
  await addUser(open, 'root', { roles: ['admin'] });
  await open.auth.setMode('on');
  const [asApp, asEdge] = [clientOf(cluster.endpoints, app), clientOf(cluster.endpoints, edge)];
  expect(await outcomeOf(asApp.kv.deleteRange({ from: 'a', to: 'z' }))).toBe('allowed');
  for (const { kv, watch } of [asEdge, asApp].map((each) => ({
    kv: each.kv,
    watch: each.watch.bind(each),
  }))) {
    const calls = [
      () => kv.put(SECRET, 'x'),
      () => kv.put(PUBLIC, 'x'),
      () => kv.get(SECRET),
      () => kv.range({ prefix: GATEWAY_SECRETS }),
      () => watch({ key: SECRET, fromRevision: 1 }).next(),
      () => kv.deleteRange({ from: 'kvorum/gateway/p', to: 'kvorum/gateway/p0' }),
    ];
    for (const call of calls) expect(await outcomeOf(call())).toBe(kv === asEdge.kv ? 'allowed' : 'DENIED');
  }
  expect(await outcomeOf(asApp.kv.deleteRange({ from: 'kvorum/', to: 'z' }))).toBe('DENIED');
  const wide = asApp.machine('kv').command({ kind: 'delete-range', from: 'a', to: 'z' });
  expect(await outcomeOf(wide)).toBe('allowed');
  expect((await asApp.kv.range({ prefix: 'kvorum/' })).entries.map(({ key }) => key)).toEqual([PUBLIC]);
  expect(await outcomeOf(asEdge.kv.get('kvorum/jobs/mail/1'))).toBe('DENIED');
});
