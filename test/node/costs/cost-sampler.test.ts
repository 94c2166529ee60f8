import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { prefixOfLevels } from '../../../src/lib/base/key-levels.ts';
import {
  COST_WINDOW_MS_MAX,
  type CostQuery,
  DEFAULT_COST_QUERY,
} from '../../../src/lib/metrics/node-costs.ts';
import { Account } from '../../../src/node/costs/cost-history.ts';
import { CostSampler } from '../../../src/node/costs/cost-sampler.ts';
import type { DataViewer } from '../../../src/node/costs/data-viewer.ts';
import { reportCosts } from '../../../src/node/costs/report-costs.ts';
import { SlowQueries } from '../../../src/node/costs/slow-queries.ts';
import { SlowRequestLog } from '../../../src/node/costs/slow-request-log.ts';
import { SILENT_LOG, type LogFields } from '../../../src/node/event-log.ts';

const OPERATOR: DataViewer = { user: 'root', mayAudit: true, mayRead: () => true };
const accountOf = (name: string): Account => new Account(name, { user: name, address: '10.0.0.1' });
const put = (key: string) => ({ machine: 'kv', body: { kind: 'put', key } });

/** Caller N is the client and user `cN`. */
function createSampler(): CostSampler {
  const sampler = new CostSampler(new SlowQueries());
  sampler.accounts = {
    ofCaller: (caller) => ({ account: accountOf(`c${caller}`), costMs: 0 }),
    ofWatch: () => undefined,
  };
  return sampler;
}

function rowsOf({ history }: CostSampler, query: Partial<CostQuery> = {}, viewer = OPERATOR) {
  const { rows } = reportCosts(history.read(COST_WINDOW_MS_MAX), { ...DEFAULT_COST_QUERY, ...query }, viewer);
  return rows.filter(({ source }) => source !== 'unattributed');
}

test('each client gets the share of the time that its work has, wherever it stands in a stage', () => {
  const works = fc.array(fc.integer({ min: 1, max: 100 }), { minLength: 1, maxLength: 6 });
  const property = fc.property(works, (stage) => {
    const sampler = createSampler();
    for (let round = 0; round < 4_000; round++) {
      for (const [caller, work] of stage.entries()) sampler.note(caller, put('a/b'), work);
      sampler.divide(5);
    }
    const shares = new Map(rowsOf(sampler).map(({ client, share }) => [client, share]));
    const total = stage.reduce((sum, work) => sum + work, 0);
    // The tolerance is more than six standard deviations of 4,000 samples.
    for (const [caller, work] of stage.entries())
      expect(shares.get(`c${caller}`) ?? 0).toBeCloseTo(work / total, 1);
  });
  return fc.assert(property, { numRuns: 4 });
});

test("a viewer sees another's prefix only with cluster:audit, and a deeper level only if it may read that", () => {
  const sampler = createSampler();
  sampler.charge(1, put('tenants/acme/orders/17'), 1_500);
  sampler.charge(2, put('session:secret-token'), 1_000);
  sampler.charge(undefined, put('replicated/a'), 500);
  const seenBy = (viewer: Partial<DataViewer>) =>
    rowsOf(sampler, { depth: 4 }, { user: 'c1', mayAudit: false, mayRead: () => false, ...viewer }).map(
      ({ source, client, mostly }) => `${client ?? source}: ${mostly}`,
    );
  expect(seenBy({})).toEqual(['c1: kv put tenants/', 'hidden: kv put', 'replication: kv put']);
  expect(seenBy({ mayAudit: true })).toEqual([
    'c1: kv put tenants/',
    'c2: kv put session:',
    'replication: kv put replicated/',
  ]);
  expect(seenBy({ mayRead: () => true })[0]).toBe('c1: kv put tenants/acme/orders/');
  for (const by of ['client', 'user', 'kind', 'prefix'] as const)
    expect(JSON.stringify(rowsOf(sampler, { by }, { ...OPERATOR, mayAudit: false }))).not.toMatch(
      /c\d|tenants|10\.0/,
    );
});

test('the history is bounded by time, however many clients there are', () => {
  const { history } = createSampler();
  const startMs = performance.now();
  for (let second = 1; second <= 400; second++) {
    history.tick(startMs + 1_001 * second);
    const clients = second === 400 ? 5_000 : 1;
    for (let at = 0; at < clients; at++) history.addLatency(accountOf(`c${at}`), 1, 0);
  }
  const { usages } = history.read(Infinity);
  expect([usages.length, usages.at(-1)?.size]).toEqual([301, 256]);
});

test('of many slow requests, those with the most work are logged, and the others counted', () => {
  const lines: LogFields[] = [];
  const log = new SlowRequestLog({ ...SILENT_LOG, info: (_, fields = {}) => lines.push(fields) });
  const add = (name: string, workMs: number): void =>
    log.add({ account: accountOf(name), kind: 'txn', durationMs: 900 - workMs, workMs });
  for (let at = 0; at < 100; at++) add(at === 50 ? 'report' : 'web', at === 50 ? 300 : 0);
  log.tick(1);
  add('later', 0);
  log.tick(4_000);
  expect(lines.map(({ client, omitted }) => omitted ?? client)).toEqual(['report', 'web', 'web', 'web', 95]);
  log.tick(5_001);
  expect(lines.at(-1)).toEqual({
    client: 'later',
    user: 'later',
    address: '10.0.0.1',
    kind: 'txn',
    durationMs: 900,
    workMs: 0,
  });
});

test.each([
  ['orders/17/lines', 1, 'orders/'],
  ['orders/17/lines', 4, 'orders/17/'],
  ['/registry/pods/a', 1, '/registry/'],
  ['user:17:cart', 2, 'user:17:'],
  ['token', 1, ''],
])('%s has, at a depth of %i, the prefix "%s"', (key, depth, prefix) => {
  expect(prefixOfLevels(key, depth)).toBe(prefix);
});
