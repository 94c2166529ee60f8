import { expect, test } from 'vitest';
import { explainSlowness } from '../../../../cli/commands/monitoring/why/slow.ts';
import { compareCosts } from '../../../../src/client/cluster/cost-table.ts';
import type { CostRow } from '../../../../src/lib/metrics/node-costs.ts';

const MIB = 2 ** 20;

function costsOf(rows: readonly CostRow[]) {
  return [{ nodeId: 1, role: 'leader', body: { windowMs: 3_000, rows, omitted: 0, slowest: rows } }];
}

/** Returns twelve clients, none of which takes much time. */
function clients(fields: (at: number) => Partial<CostRow>): CostRow[] {
  const usual = {
    source: 'client',
    client: 'api',
    user: 'app',
    share: 0.05,
    latencyMs: 90,
    mostly: 'kv range orders/',
  } as const;
  return Array.from({ length: 12 }, (_, at) => ({
    ...usual,
    requestsPerSecond: 10,
    address: `10.0.0.${at}`,
    ...fields(at),
  }));
}

const report = (syncs: number) =>
  ({
    endpoint: 'n1',
    status: { nodeId: 1, alarms: [], counts: { logSyncs: syncs, slowLogSyncs: syncs } },
  }) as never;

const writing = (bytes: number) =>
  clients((at) => ({ client: `c${at}`, share: 0.01, writtenBytesPerSecond: at === 7 ? bytes : 10 }));

function explain(
  rows: readonly CostRow[],
  wider: readonly Partial<CostRow>[] = [],
  { hasSlowDisk = false } = {},
) {
  const sums = wider.map((labels) =>
    costsOf([{ source: 'client', share: 0.6, mostly: 'kv range orders/', ...labels }]),
  );
  const observations = { before: [report(0)], reports: [report(hasSlowDisk ? 9 : 0)], nodes: [] };
  return explainSlowness({ ...observations, costs: costsOf(rows), wider: sums }, 20);
}

test('`why slow` names the narrowest group of clients that takes much time', () => {
  const service = explain(
    clients(() => ({})),
    [{ user: 'app' }],
  );
  expect(service.answer).toMatch(/^The client "api" \(app at 12 addresses\) takes 60 % .* orders\/\.$/);
  expect(service.next).toMatch(/quota user app --requests (19|20)\/s/);
  const named = clients((at) => ({ client: `pod-${at}` }));
  const causes = [
    [{ user: 'app' }, { prefix: 'orders/' }],
    [{ user: 'anonymous' }, { prefix: 'orders/' }, { kind: 'kv range' }],
    [{}, { kind: 'kv range' }],
    [{ user: 'app', share: 0.1 }],
  ].map((wider) => explain(named, wider).answer.split(' takes')[0]);
  expect(causes).toEqual([
    'The user app',
    'The load on orders/ from several clients',
    'The load of kv range from several clients',
    'Some requests are slow, but no client, disk or link stands out.',
  ]);
});

test("`why slow` does not add the cluster's maintenance to the load of other users", () => {
  const rows: CostRow[] = [
    { source: 'maintenance', share: 0.12, mostly: 'tick' },
    { source: 'hidden', share: 0.1, latencyMs: 90, mostly: 'kv put' },
  ];
  expect(explain(rows).answer).toMatch(/^Some requests are slow/);
});

test('`why slow` blames no group while requests are fast', () => {
  const fast = clients(() => ({ latencyMs: 1, writtenBytesPerSecond: MIB }));
  expect(explain(fast, [{ user: 'app' }]).answer).toMatch(/^No client/);
});

test('`why slow` names a writer of many bytes beside a slow disk, and lists the clients', () => {
  const heavy = /The client "c7" \(app at 10\.0\.0\.7\) writes 80 MiB\/s/;
  expect(explain(writing(80 * MIB)).answer).toMatch(heavy);
  expect(explain(writing(80 * MIB), [], { hasSlowDisk: true }).answer).toMatch(heavy);
  const { answer, evidence } = explain(writing(1_000), [], { hasSlowDisk: true });
  expect(answer).toMatch(/^n1 is slow: its disk [^.]*\.$/);
  expect(JSON.stringify(evidence)).toMatch(/disk of n1.*c7/);
});

test("the costliest client comes first, before any node's own work", () => {
  const rows: CostRow[] = [
    { source: 'replication', share: 0.5 },
    { source: 'client', share: 0.1 },
    { source: 'unattributed', share: 0.6 },
    { source: 'client', share: 0.3 },
  ];
  expect(rows.sort(compareCosts).map(({ share }) => share)).toEqual([0.3, 0.1, 0.6, 0.5]);
});
