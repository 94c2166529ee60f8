import { expect, test } from 'vitest';
import type { StoreEvent } from '../../../../src/core/machine/framework/command.ts';
import { checkWatch, type WatchRecord } from '../../../../src/testing/simulation/checkers/watch-events.ts';

const event = (revision: number, key: string, machine = 'kv'): StoreEvent => ({
  revision,
  machine,
  kind: 'put',
  key,
  value: { value: Uint8Array.of(revision) },
});
const expected = [
  event(1, 'a'),
  event(2, 'ab'),
  event(3, 'b'),
  event(3, 'ac'),
  event(4, 'a', 'shop'),
  event(5, 'a'),
];
const prefix: WatchRecord = {
  name: 'w',
  selection: { machine: 'kv', key: 'a', prefix: true },
  fromRevision: 2,
  toRevision: 5,
  events: [event(2, 'ab'), event(3, 'ac'), event(5, 'a')],
};

test('a watch that got all selected events in order is accepted', () => {
  checkWatch(prefix, expected);
  checkWatch(
    { ...prefix, selection: { machine: 'kv', key: 'a', prefix: false }, events: [event(5, 'a')] },
    expected,
  );
});

test('a missing, duplicated, reordered, altered or unselected event is detected', () => {
  const [first, second, third] = prefix.events;
  const wrong = [
    [first, third],
    [first, second],
    [first, second, second, third],
    [second, first, third],
    [event(1, 'a'), first, second, third],
    [first, second, { ...event(5, 'a'), value: 0 }],
    [first, event(3, 'b'), second, third],
  ];
  for (const events of wrong) {
    const seen = events.filter((each) => each !== undefined);
    expect(() => checkWatch({ ...prefix, events: seen }, expected)).toThrow('w saw');
  }
});
