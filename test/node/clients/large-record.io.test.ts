import { expect, test } from 'vitest';
import { RECORD_BYTES_MAX } from '../../../src/core/machine/framework/limits.ts';
import type { AnyMachine } from '../../../src/core/machine/framework/machine.ts';
import { PEER_LIMITS } from '../../../src/node/transport/peer-limits.ts';
import { until } from '../../support/until.ts';
import { InProcessCluster, TestSession } from '../in-process-cluster.ts';

/** A character that takes three bytes when encoded, but counts as one. */
const LONGEST = '\u{ffff}';

const grower: AnyMachine = {
  name: 'grower',
  parseCommand: (value) => ({ kind: 'parsed', value }),
  parseQuery: (value) => ({ kind: 'parsed', value }),
  apply: (records, length) => {
    records.put('text', LONGEST.repeat(length as number));
    return { result: null, events: [] };
  },
  query: (records) => records.get<string>('text')?.length ?? 0,
};

/** Forces early log compaction. The log would otherwise wait for a follower, since it is much smaller than the state. */
const LIMITS = { logEntriesMax: 20, logEntriesKept: 2, logBytesMax: 500 };

test('a snapshot may contain a record of more than 32 MiB', async () => {
  await using cluster = await InProcessCluster.create(3, LIMITS);
  const settings = { machines: [grower], tickMs: 20 };
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id, settings)));
  const leader = await cluster.leader();
  const session = await TestSession.open(await cluster.client(leader));
  // The state machine is enabled once all nodes are known to run it.
  await until(
    'the machine takes commands',
    async () => (await session.ask('grower', 1)).kind === 'result' || undefined,
  );
  const behind = (leader % 3) + 1;
  await cluster.stop(behind);
  const length = 12 * 1024 * 1024;
  expect(3 * length).toBeGreaterThan(PEER_LIMITS.peerBufferedBytesMax);
  expect(length).toBeLessThan(RECORD_BYTES_MAX);
  expect(await session.ask('grower', length)).toMatchObject({ kind: 'result' });
  for (let at = 0; at < 50; at++) await session.put('k', `${at}`);
  await cluster.startNode(behind, settings);
  await until('the snapshot arrives', () => cluster.logged('snapshot installed').length > 0 || undefined);
  const client = await cluster.client(behind);
  const query = { kind: 'query', machine: 'grower', body: null, consistency: 'stale' } as const;
  expect(await client.ask(query)).toMatchObject({ kind: 'result', result: length });
});
