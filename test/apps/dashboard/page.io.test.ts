import { expect, test } from 'vitest';
import type { Health, ServiceRow, Summary } from '../../../src/apps/dashboard/dashboard-update.ts';
import { areaOf, knownPart, pathOf } from '../../../src/apps/dashboard/page/hour-path.ts';
import { LiveState } from '../../../src/apps/dashboard/page/live-state.ts';
import { RowOrder } from '../../../src/apps/dashboard/page/row-order.ts';
import { readPageFiles } from '../../../src/apps/shared/page-files.ts';

function row(name: string, health: Health = 'fine'): ServiceRow {
  return { name, health, passing: 1, draining: 0, critical: 0, notes: [] };
}

function summary(commitIndex: number): Summary {
  return { health: 'fine', text: '', commitIndex };
}

const namesOf = (rows: readonly ServiceRow[]): string => rows.map(({ name }) => name).join(' ');

test('a page that reconnects keeps showing its services until it has all new ones', () => {
  const state = new LiveState();
  state.apply({ anew: true, services: [row('b'), row('a')], more: false });
  expect(namesOf(state.snapshot.services)).toBe('a b');
  state.apply({ anew: true, services: [row('c')], more: true });
  expect(namesOf(state.snapshot.services)).toBe('a b');
  state.apply({ services: [row('b')], more: false });
  expect(namesOf(state.snapshot.services)).toBe('b c');
  const before = state.snapshot;
  state.apply({ gone: ['c'], services: [row('d')], more: false });
  expect(namesOf(state.snapshot.services)).toBe('b d');
  expect(namesOf(before.services)).toBe('b c');
});

test('the page computes how many entries are written per second', () => {
  const state = new LiveState();
  state.apply({ summary: summary(100), more: false });
  state.count(1_000);
  state.apply({ summary: summary(400), more: false });
  state.count(3_000);
  state.count(4_000);
  expect(state.snapshot.rates).toEqual([150, 0]);
});

test('unhealthy rows are listed first, but no row moves while the pointer is over the list', () => {
  const order = new RowOrder<ServiceRow>(({ name }) => name);
  expect(namesOf(order.sort([row('a'), row('b', 'warning'), row('c', 'sick')]))).toBe('c b a');
  order.listeners.onPointerEnter();
  const later = [row('_', 'sick'), row('a', 'sick'), row('b'), row('c')];
  expect(namesOf(order.sort(later))).toBe('c b a _');
  order.listeners.onPointerLeave();
  expect(namesOf(order.sort(later))).toBe('_ a b c');
});

test('the whole page is at most 40 kB when compressed', () => {
  const bytes = [...readPageFiles('dashboard').values()].reduce((sum, { zipped }) => sum + zipped.length, 0);
  expect(bytes).toBeLessThan(40_000);
});

test('a chart has gaps where values are unknown, and its largest value is at the top', () => {
  expect(pathOf([null, 0, 4, null, 2], 4)).toBe('M1 23.0h1L2 1.0h1M4 12.0h1');
  expect(pathOf([0, 0], 0)).toBe('M0 23.0h1L1 23.0h1');
});

test('a chart starts at its first value, and fills the area below each part', () => {
  expect(knownPart([null, null, 4, null, 2])).toEqual([4, null, 2]);
  expect(areaOf([4, null, 2], 4)).toBe('M0 24L0 1.0h1V24zM2 24L2 12.0h1V24z');
});
