import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { EventBuffer } from '../../../src/client/calls/event-buffer.ts';

test('events are read in order, and a batch frees its bytes after its last event', async () => {
  const batch = fc.record({
    kind: fc.constant('push' as const),
    count: fc.nat({ max: 5 }),
    from: fc.nat({ max: 6 }),
    bytes: fc.integer({ min: 1, max: 100 }),
  });
  const actions = fc.array(fc.oneof(batch, fc.constantFrom({ kind: 'shift' as const })), { maxLength: 60 });
  await fc.assert(
    fc.property(actions, (all) => {
      const buffer = new EventBuffer<{ readonly id: number }>();
      const model: { readonly id: number; readonly batch: number; readonly bytes: number }[] = [];
      let id = 0;
      for (const [at, action] of all.entries()) {
        if (action.kind === 'push') {
          const events = Array.from({ length: action.count }, () => ({ id: ++id }));
          buffer.push(events, action.from, { events: [], bytes: action.bytes });
          for (const event of events.slice(action.from))
            model.push({ ...event, batch: at, bytes: action.bytes });
        } else {
          expect(buffer.shift()?.id).toBe(model.shift()?.id);
        }
        expect(buffer.length).toBe(model.length);
        const held = new Map(model.map((event) => [event.batch, event.bytes]));
        expect(buffer.bytes).toBe([...held.values()].reduce((sum, bytes) => sum + bytes, 0));
      }
      buffer.clear();
      expect([buffer.length, buffer.bytes, buffer.shift()]).toEqual([0, 0, undefined]);
    }),
  );
});

test('all remaining events can be drained at once', () => {
  const buffer = new EventBuffer<number>();
  buffer.push([1, 2, 3], 1, { events: [], bytes: 10 });
  buffer.push([4], 0, { events: [], bytes: 10 });
  expect(buffer.shift()).toBe(2);
  expect(buffer.drain()).toEqual([3, 4]);
  expect([buffer.length, buffer.bytes, buffer.shift()]).toEqual([0, 0, undefined]);
});
