import { expect, test } from 'vitest';
import type { Input } from '../../../../src/core/replica/shared/input.ts';
import type { ReplicaReply } from '../../../../src/core/replica/shared/output.ts';
import { ReplicaCluster } from '../replica-cluster.ts';

const get = (key: string): object => ({ kind: 'get', key });
const gets = (...keys: readonly string[]): object => ({ kind: 'gets', keys });

/** Starts a cluster in which reading the key `large` uses up a turn's budget. */
function start() {
  const cluster = new ReplicaCluster();
  for (const node of cluster.nodes.values()) {
    node.limits = { queryWorkPerTurn: 4, pendingQueriesMax: 8 };
    node.restart();
  }
  cluster.tick(60);
  const { leader } = cluster;
  const id = cluster.open();
  for (const [at, [key, bytes]] of Object.entries({ small: 1, large: 500_000 }).entries())
    cluster.command(
      'kv',
      { kind: 'put', key, value: new Uint8Array(bytes) },
      { id, sequence: at + 1, ackedBelow: 1 },
    );
  let caller = 9_000;
  const inputOf = (body: object, deadlineMs = Infinity): Input => {
    return {
      kind: 'query',
      caller: ++caller,
      machine: 'kv',
      body,
      consistency: 'stale',
      deadlineMs,
      by: 'internal',
    };
  };
  /** Runs one turn, and describes its replies. */
  const turn = (...inputs: readonly Input[]): readonly string[] => {
    leader.replies.length = 0;
    cluster.turn(leader, ...inputs);
    return leader.replies.map(describeReply);
  };
  return {
    cluster,
    inputOf,
    turn,
    ask: (...bodies: readonly object[]) => turn(...bodies.map((body) => inputOf(body))),
  };
}

function describeReply(reply: ReplicaReply): string {
  if (reply.kind !== 'result') return reply.code;
  const result = reply.result as readonly unknown[] | { readonly entry: { readonly key: string } };
  return 'entry' in result ? result.entry.key : `${result.length} rows`;
}

test('a batch ends at the first large value after the budget of its turn, and the next turn has a new budget', () => {
  const { ask } = start();
  for (let turns = 0; turns < 3; turns++)
    expect(ask(gets('large', 'small', 'large', 'small'), gets('large'))).toEqual(['2 rows', '0 rows']);
});

test('each get of a batch counts towards the limit on queries of its turn', () => {
  const { ask } = start();
  const half = gets('a', 'b', 'c', 'd');
  for (let turns = 0; turns < 2; turns++)
    expect(ask(half, half, gets('a'))).toEqual(['4 rows', '4 rows', 'TOO_BUSY']);
});

test('large gets beyond the budget are served later, behind small ones, and delay none of a later turn', () => {
  const { ask, cluster } = start();
  const served = [...ask(get('large'), get('large'), get('large'), get('small'))];
  for (let turns = 0; turns < 3; turns++) served.push(...ask());
  expect(served).toEqual(['large', 'small', 'large', 'large']);
  cluster.tick(1);
  expect(ask(get('large'), get('small'))).toEqual(['large', 'small']);
});

test('a query is refused from its deadline on', () => {
  const { cluster, inputOf, turn } = start();
  const inputs = [0, 1].map((leftMs) => inputOf(get('small'), cluster.nowMs + leftMs));
  expect(turn(...inputs)).toEqual(['TOO_BUSY', 'small']);
});
