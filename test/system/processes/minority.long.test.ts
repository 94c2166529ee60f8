/** A leader that is partitioned from the majority. */

import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import type { ClientFrame } from '../../../src/wire/frames.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from './process-cluster.ts';
import { RawClient } from './raw-client.ts';

const RESPONSE_TIMEOUT_MS = 90_000;

/** Creates a write that needs no session, since it opens one. */
const write = (request: number): ClientFrame => ({
  kind: 'command',
  request,
  machine: 'sessions',
  session: undefined,
  body: { kind: 'open', ttlMs: 60_000 },
});

const read = (request: number): ClientFrame => ({
  kind: 'query',
  request,
  machine: 'kv',
  body: { kind: 'get', key: 'a' },
  consistency: 'linearizable',
});

test('a minority serves no writes or linearizable reads, and the majority serves both', async () => {
  await using cluster = await ProcessCluster.start(5);
  const { local } = cluster;
  await using client = connect(cluster.endpoints, { timeoutMs: 90_000 });
  await client.kv.put('a', '1');
  const leader = await cluster.leader();
  const raw = await RawClient.connect(local.addressOf(leader));
  const responseKindOf = (request: number): Promise<string> =>
    until(
      { what: `an answer to ${request}`, timeoutMs: RESPONSE_TIMEOUT_MS },
      () => raw.responseTo(request)?.kind,
    );
  raw.send(write(1));
  raw.send(read(2));
  expect([await responseKindOf(1), await responseKindOf(2)]).toEqual(['result', 'result']);

  const [friend = 0, ...majority] = local.ids.filter((id) => id !== leader);
  await local.network.partition([[leader, friend], majority]);
  raw.send(write(3));
  raw.send(read(4));
  await cluster.leaderOtherThan(leader);
  await client.kv.put('a', '2');
  expect((await client.kv.get('a'))?.text()).toBe('2');
  raw.send(write(5));
  raw.send(read(6));
  const kinds = await Promise.all([3, 4, 5, 6].map(responseKindOf));
  expect(kinds).toEqual(['error', 'error', 'error', 'error']);
  raw.close();

  await local.network.heal();
  await cluster.statusWhere(
    leader,
    'follows again',
    (status) => status.role === 'follower' && status.leader !== undefined,
  );
  expect((await client.kv.get('a'))?.text()).toBe('2');
});
