import { expect, test } from 'vitest';
import type { StoreEvent } from '../../../../src/core/machine/framework/command.ts';
import { checkEventsMatchChanges } from '../../../../src/testing/simulation/checkers/events-match-changes.ts';
import type { Changed } from '../../../../src/testing/simulation/properties/state-follows-log.ts';

type Event = Pick<StoreEvent, 'kind' | 'key' | 'value'>;

function check(machine: string, changes: readonly Changed[], events: readonly Event[]): void {
  const history = {
    entries: new Map([[1, undefined]]),
    changesOf: () => changes,
    eventsOf: () => events.map((event) => ({ ...event, machine, revision: 1 })),
  };
  checkEventsMatchChanges(history, machine);
}

const value = Uint8Array.of(7);
const put = { key: 'kv/a', before: [1, 1, 1, value], after: [1, 2, 2, value] };
const gone = { key: 'kv/a', before: [1, 1, 1, value], after: undefined };
const eventValue = { value, createRevision: 1, modRevision: 2, version: 2 };

test('changes with matching events are accepted', () => {
  check('kv', [put], [{ kind: 'put', key: 'a', value: eventValue }]);
  check('kv', [gone], [{ kind: 'delete', key: 'a', value: {} }]);
  const user = { key: 'shop/u/1', before: undefined, after: { userId: 1, name: 'ada', passwordHash: {} } };
  check('shop', [user], [{ kind: 'user-registered', key: 'user/1', value: { userId: 1, name: 'ada' } }]);
});

test('a heartbeat needs no event', () => {
  const instance = { id: 'a', status: 'passing' };
  const key = 'registry/i/web/a';
  check('registry', [{ key, before: { instance, deadlineMs: 1 }, after: { instance, deadlineMs: 2 } }], []);
});

test('a change without its event is detected', () => {
  expect(() => check('kv', [put], [])).toThrow('it changed without an event');
  const record = { instance: { id: 'a', status: 'passing' }, deadlineMs: 1 };
  const removed = { key: 'registry/i/web/a', before: record, after: undefined };
  expect(() => check('registry', [removed], [])).toThrow('entry 1 of registry, web/a: it changed');
});

test('an event with a wrong value, or without a change, is detected', () => {
  expect(() => check('kv', [put], [{ kind: 'put', key: 'a', value: { ...eventValue, version: 3 } }])).toThrow(
    'its event contains',
  );
  expect(() => check('kv', [gone], [{ kind: 'put', key: 'a', value: {} }])).toThrow('its last event is put');
  expect(() => check('kv', [], [{ kind: 'delete', key: 'a', value: {} }])).toThrow('did not change');
});
