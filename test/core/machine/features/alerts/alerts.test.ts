import { expect, test } from 'vitest';
import { messageOf } from '../../../../../src/apps/alerts/message.ts';
import type {
  AlertList,
  EventList,
} from '../../../../../src/core/machine/features/alerts/alerts-requests.ts';
import { PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { PROTOCOL_11, PROTOCOL_19 } from '../../../../support/protocols.ts';
import { Store } from '../../store.ts';

const MACHINE = 'kvorum-alerts';

class Alerts {
  store = new Store(builtInMachines()).upgrade();

  report(names: readonly string[], { source = 'a', waitMs = 10_000, text = 'it is down' } = {}) {
    const conditions = names.map((name) => ({ name, subject: 'n2', severity: 'warning', text, waitMs }));
    return this.store.run(MACHINE, { kind: 'report', source, ttlMs: 60_000, conditions });
  }

  pass(ms: number) {
    this.store.timeMs += ms;
    this.store.tick();
  }

  get list() {
    return this.store.ask<AlertList>(MACHINE, { kind: 'list' }).alerts;
  }

  get events() {
    return this.store.ask<EventList>(MACHINE, { kind: 'events' }).events.map(({ name }) => name);
  }
}

test('an alert opens after its condition has lasted 10 s, and resolves 10 s after it clears', () => {
  const alerts = new Alerts();
  alerts.report(['node-down']);
  alerts.pass(9_999);
  expect(alerts.list).toEqual([]);
  alerts.pass(1);
  const [alert] = alerts.list;
  expect(alert).toMatchObject({ name: 'node-down', subject: 'n2', text: 'it is down' });
  // A new text does not open another alert, and several processes may report the same condition.
  alerts.report(['node-down'], { text: 'it is still down' });
  alerts.report(['node-down'], { source: 'b' });
  alerts.report([]);
  alerts.pass(20_000);
  expect(alerts.list).toEqual([alert]);
  alerts.report([], { source: 'b' });
  alerts.pass(9_999);
  expect(alerts.list).toEqual([{ ...alert, isClearing: true }]);
  alerts.pass(1);
  expect(alerts.list).toEqual([{ ...alert, endWallMs: expect.any(Number) }]);
  expect(alerts.events).toEqual(['alert-began', 'alert-ended']);
});

test('a condition is listed as pending until it becomes an alert', () => {
  const alerts = new Alerts();
  const pending = () => alerts.store.ask<AlertList>(MACHINE, { kind: 'list' }).pending ?? [];
  alerts.report(['node-down'], { waitMs: 20_000 });
  alerts.report(['clock'], { source: 'b' });
  expect(pending()).toMatchObject([{ name: 'clock' }, { name: 'node-down', text: 'it is down' }]);
  alerts.pass(10_000);
  const [first] = pending();
  expect(pending()).toHaveLength(1);
  expect(first).toMatchObject({ name: 'node-down', dueWallMs: (first?.sinceWallMs ?? 0) + 20_000 });
  alerts.report([]);
  expect(pending()).toEqual([]);
});

test('the conditions of an exited process clear once its last report has expired', () => {
  const alerts = new Alerts();
  alerts.report(['node-down', 'clock']);
  alerts.pass(10_000);
  expect(alerts.list).toHaveLength(2);
  alerts.pass(50_000);
  alerts.pass(10_000);
  expect(alerts.list.every(({ endWallMs }) => endWallMs !== undefined)).toBe(true);
});

test('a flapping condition causes only one alert', () => {
  const alerts = new Alerts();
  for (let at = 0; at < 50; at++) {
    alerts.report(['node-down']);
    alerts.pass(11_000);
    alerts.report([]);
    alerts.pass(9_000);
  }
  expect(alerts.events).toEqual(['alert-began']);
  alerts.pass(900_000);
  expect(alerts.events).toEqual(['alert-began', 'alert-ended']);
});

test('a condition that never lasts long enough causes no alert', () => {
  const alerts = new Alerts();
  for (let at = 0; at < 50; at++) {
    alerts.report(['node-down']);
    alerts.pass(9_000);
    alerts.report([]);
    alerts.pass(1_000);
  }
  expect(alerts.events).toEqual([]);
});

test('an alert records its notification state, even after it resolves', () => {
  const alerts = new Alerts();
  alerts.report(['node-down'], { waitMs: 0 });
  const id = alerts.list[0]?.id;
  alerts.store.run(MACHINE, { kind: 'told', state: 'begin', ids: [id] });
  expect(alerts.list).toMatchObject([{ id, told: 'begin' }]);
  alerts.report([]);
  expect(alerts.list).toMatchObject([{ id, told: 'begin', endWallMs: expect.any(Number) }]);
  alerts.store.run(MACHINE, { kind: 'told', state: 'end', ids: [id] });
  expect(alerts.list).toMatchObject([{ id, told: 'end' }]);
});

test('an alert from before cluster version 12 keeps the id that its receivers know', () => {
  const alerts = new Alerts();
  alerts.store = new Store(builtInMachines());
  alerts.store.tick({ raiseTo: PROTOCOL_11 });
  alerts.report(['node-down'], { waitMs: 0 });
  alerts.store.upgrade();
  alerts.report(['node-down', 'clock'], { waitMs: 0 });
  expect(alerts.list.map((alert) => messageOf(alert, 'site', 'site~1').id)).toEqual([
    'site-1-begin',
    'site~1-2-begin',
  ]);
  alerts.report([]);
  alerts.pass(0);
  expect(alerts.list.map((alert) => messageOf(alert, 'site', 'site~1').id)).toContain('site-1-end');
});

test('a silence expires after its duration', () => {
  const alerts = new Alerts();
  const silence = { kind: 'silence', name: 'node-down', subject: '', forMs: 60_000, reason: 'new disks' };
  expect(alerts.store.run(MACHINE, silence)).toMatchObject({ kind: 'silenced' });
  const silences = () => alerts.store.ask<AlertList>(MACHINE, { kind: 'list' }).silences;
  expect(silences()).toMatchObject([{ name: 'node-down', reason: 'new disks' }]);
  alerts.pass(60_000);
  expect(silences()).toEqual([]);
  alerts.store.run(MACHINE, silence);
  // All nodes were down for an hour.
  alerts.store.aheadMs += 3_600_000;
  alerts.report([]);
  expect(silences()).toEqual([]);
});

test('only the last thousand events are retained', () => {
  const { store } = new Alerts();
  for (let at = 1; at <= 1_010; at++)
    store.run(MACHINE, { kind: 'note', name: 'restarted', subject: `p${at}`, reason: '' });
  const ask = (query: object) =>
    store.ask<EventList>(MACHINE, { kind: 'events', ...query }).events.map(({ id }) => id);
  expect(ask({})).toHaveLength(1_000);
  expect(ask({ limit: 2 })).toEqual([1_009, 1_010]);
  expect(ask({ after: 1_005, limit: 2 })).toEqual([1_006, 1_007]);
});

test.each([
  [PROTOCOL_19, 'first'],
  [PROTOCOL_VERSION, 'last'],
])('at cluster version %d, an open alert has the %s text', (version, expected) => {
  const alerts = new Alerts();
  alerts.store = new Store(builtInMachines());
  alerts.store.tick({ raiseTo: version });
  for (const text of ['first', 'last']) alerts.report(['jobs-failed'], { text, waitMs: 0 });
  expect(alerts.list).toMatchObject([{ text: expected }]);
});
