import { expect, test } from 'vitest';
import type { TrafficRate } from '../../../../../cli/commands/apps/gateway/traffic-rates.ts';
import { viewOf } from '../../../../../cli/commands/apps/gateway/traffic-tables.ts';
import { fitTables } from '../../../../../cli/output/draw-tables.ts';
import { widthOf } from '../../../../../cli/output/text-width.ts';
import type { GatewayReport, InstanceState } from '../../../../../src/apps/gateway/traffic/gateway-report.ts';

const MANY = 300;
const NOTE = 'ejected for another 23 s after 5 failures in a row';

function rate(name: string, service: string, more: Partial<TrafficRate> = {}): TrafficRate {
  return { name, service, requestsPerSecond: 5, errorPart: 0, p50Ms: 1.5, p99Ms: 20, ...more };
}

function state(service: string, at: number, more: Partial<InstanceState> = {}): InstanceState {
  const address = `10.0.${at >> 8}.${at & 255}:8080`;
  return { service, instance: `id-${at}`, address, isUsed: true, inFlight: 0, responseMs: 1, ...more };
}

function report(states: readonly InstanceState[], more: Partial<GatewayReport> = {}): GatewayReport {
  return { revision: 7, storeAway: false, routes: [], instances: [], states, emptyServices: [], ...more };
}

test('an 80-column window shows the ejected instance and the failing route among hundreds', () => {
  const states = Array.from({ length: MANY }, (_, at) =>
    state('search', at, at === 200 ? { isUsed: false, note: NOTE } : {}),
  );
  const routes = Array.from({ length: MANY }, (_, at) =>
    rate(`/path-${at}/*`, 'search', at === 222 ? { errorPart: 0.5 } : {}),
  );
  const { head, tables } = viewOf(report(states), routes, []);
  const lines = fitTables(head, tables, { columns: 80, rows: 24 });
  expect(lines).toHaveLength(23);
  expect(lines).toContain('out    search   10.0.0.200:8080  ejected for another 23 s after 5 failures in a…');
  expect(lines.some((line) => /^\/path-222\/\* .* 50\.0 % /.test(line))).toBe(true);
  expect(lines.filter((line) => line.includes('more; make the window taller'))).toHaveLength(2);
  expect(fitTables(head, tables, { columns: 0, rows: 0 }).length).toBeGreaterThan(2 * MANY);
});

test('a table fits its window, whatever characters the names contain', () => {
  const names = ['商品一覧', '검색', 'e\u0301te\u0301', '🛒', 'a\u001B[2J\nb', 'plain'];
  const { head, tables } = viewOf(
    report([], { problem: 'line 1: wrong\nline 2: wrong too', emptyServices: ['search'] }),
    names.map((name) => rate(name, 'search')),
    [],
  );
  const lines = fitTables(head, tables, { columns: 0, rows: 0 });
  expect(lines.slice(0, 2)).toEqual([
    'configuration revision 7; a newer one was rejected: line 1: wrong line 2: wrong too',
    'no instance is registered for search',
  ]);
  expect(lines.join('')).not.toMatch(/\p{Cc}/u);
  const rows = lines.filter((line) => line.includes('search  '));
  expect(rows).toHaveLength(names.length);
  expect(new Set(rows.map((line) => widthOf(line.slice(0, line.indexOf('search')))))).toHaveProperty(
    'size',
    1,
  );
  for (const columns of [1, 8, 9, 10, 40])
    for (const line of fitTables(head, tables, { columns, rows: 10 }))
      expect(widthOf(line)).toBeLessThanOrEqual(columns);
});
