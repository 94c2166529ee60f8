import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect, type Client } from '../../../../src/client/client.ts';
import { GuardedCluster } from '../../../node/guarded-cluster.ts';
import { CLIENT_ENTRY_POINTS, PARTS } from './client-entry-points.ts';
import { GUEST } from './guest.ts';

let guarded: GuardedCluster;
let client: Client;
beforeAll(async () => {
  guarded = await GuardedCluster.start(1, GUEST);
  client = connect(guarded.cluster.address(1));
});
afterAll(async () => {
  await client.close();
  await guarded[Symbol.asyncDispose]();
});

test('every client method is in the list of entry points', () => {
  const found = Object.entries(PARTS).flatMap(([part, open]) =>
    methodsOf(open(client)).map((method) => (part === '' ? method : `${part}.${method}`)),
  );
  expect(Object.keys(CLIENT_ENTRY_POINTS).toSorted()).toEqual(found.toSorted());
});

const guarding = Object.entries(CLIENT_ENTRY_POINTS).flatMap(([name, entryPoint]) =>
  typeof entryPoint === 'string' ? [] : [[name, entryPoint] as const],
);

test.each(guarding)('%s is denied without permission', async (_, entryPoint) => {
  await expect(resultOf(entryPoint(client))).rejects.toMatchObject({ code: 'DENIED' });
});

test('a caller without credentials can read what the role `guest` allows', async () => {
  expect(await client.kv.get('open')).toBeUndefined();
});

/** Returns the names of the public methods of an object's class. */
function methodsOf(part: object): readonly string[] {
  const prototype = Object.getPrototypeOf(part) as object;
  return Object.entries(Object.getOwnPropertyDescriptors(prototype))
    .filter(([name, { value }]) => typeof value === 'function' && name !== 'constructor')
    .map(([name]) => name);
}

/** Returns the first item of a stream, or the result of a promise. */
async function resultOf(returned: unknown): Promise<unknown> {
  if (typeof returned !== 'object' || returned === null || !(Symbol.asyncIterator in returned))
    return returned;
  const stream = returned as AsyncIterable<unknown>;
  return stream[Symbol.asyncIterator]().next();
}
