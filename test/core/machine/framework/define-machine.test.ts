import { expect, test } from 'vitest';
import { command, defineMachine, query } from '../../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../../src/core/machine/framework/field.ts';
import type { Fields } from '../../../../src/core/machine/framework/parse.ts';
import { eventsFrom } from '../../../support/events-from.ts';
import { Store } from '../store.ts';

const counter = defineMachine({
  name: 'counter',
  commands: {
    add: {
      parse: (fields: Fields) => ({
        name: fields.key('name', { min: 1, max: 100 }),
        by: fields.integer('by', { min: -1000, max: 1000 }),
      }),
      apply: (records, { name, by }) => {
        const value = (records.get<number>(name) ?? 0) + by;
        records.put(name, value);
        return { result: value, events: [{ kind: 'changed', key: name, value }] };
      },
    },
  },
  queries: {
    read: {
      parse: (fields: Fields) => ({ name: fields.key('name', { min: 1, max: 100 }) }),
      answer: (records, { name }) => records.get<number>(name) ?? 0,
    },
  },
});

test('a twenty-line state machine handles commands, queries and watches', () => {
  const store = new Store([counter]);
  expect(store.run('counter', { kind: 'add', name: 'visits', by: 2 })).toBe(2);
  expect(store.run('counter', { kind: 'add', name: 'visits', by: 3 })).toBe(5);
  expect(store.ask('counter', { kind: 'read', name: 'visits' })).toBe(5);
  expect(store.ask('counter', { kind: 'read', name: 'other' })).toBe(0);
  expect(eventsFrom(store.tree, 2, Infinity)).toEqual([
    { revision: 2, machine: 'counter', kind: 'changed', key: 'visits', value: 5 },
  ]);
});

test('an unknown kind or field is rejected with a message', () => {
  const store = new Store([counter]);
  expect(() => store.run('counter', { kind: 'add', name: 'visits', by: 2000 })).toThrow(
    'add.by must be a whole number from -1000 to 1000',
  );
  expect(() => store.run('counter', { kind: 'add', name: 'visits', by: 1, to: 2 })).toThrow(
    'add has no field "to"',
  );
  expect(() => store.run('counter', { kind: 'reset' })).toThrow(
    'the kind of a counter command must be one of add',
  );
  expect(() => store.ask('counter', 7)).toThrow('the kind of a counter query must be one of read');
});

test('a logged command whose kind was removed from the state machine fails only that command', () => {
  const store = new Store([counter]);
  const id = store.open();
  const outcome = store.applyRaw('counter', { kind: 'reset' }, { id, sequence: 1, ackedBelow: 1 });
  expect(outcome).toMatchObject({
    kind: 'refused',
    code: 'MACHINE_FAILED',
    message: 'counter: Error: there is no kind reset',
  });
});

test('a custom state machine can have deadlines', () => {
  const egg = defineMachine({
    name: 'egg',
    commands: {
      boil: {
        parse: (fields: Fields) => ({ forMs: fields.integer('forMs', { min: 1, max: 1000 }) }),
        apply: (records, { forMs }, at) => {
          records.put('done', at.timeMs + forMs);
          return { result: null };
        },
      },
    },
    queries: {},
    expire: (records) => {
      records.delete('done');
      return [{ kind: 'done', key: 'egg', value: null }];
    },
    nextDeadlineMs: (records) => records.get('done'),
  });
  const store = new Store([egg]);
  store.run('egg', { kind: 'boil', forMs: 100 });
  store.timeMs += 100;
  store.applyRaw('clock', null, undefined);
  expect(store.revision).toBe(1);
  expect(store.tree.get('egg/done')).toBeUndefined();
});

test('a state machine can declare its fields as data, from which TypeScript infers their types', () => {
  const notes = defineMachine({
    name: 'notes',
    commands: {
      write: command({
        fields: {
          id: field.integer({ min: 1 }),
          tags: field.list(field.text({ max: 3 }), { max: 2 }),
          by: field.object({ name: field.key({ max: 5 }), isGuest: field.boolean() }),
          colour: field.optional(field.oneOf('red', 'blue')),
          picture: field.optional(field.bytes({ max: 4 })),
        },
        apply: (records, { id, tags, by, colour = 'none' }) => {
          records.put(String(id), [...tags, by.name, colour]);
          return { result: tags.length };
        },
      }),
      wipe: command({
        fields: { id: field.integer() },
        apply: (records, { id }) => ({ result: records.delete(String(id)) }),
        mayGrow: false,
      }),
    },
    queries: {
      read: query({ fields: { id: field.integer() }, answer: (records, { id }) => records.get(String(id)) }),
    },
  });
  const store = new Store([notes]);
  const note = { kind: 'write', id: 1, tags: ['a', 'b'], by: { name: 'eve', isGuest: true } };
  expect(store.run('notes', note)).toBe(2);
  expect(store.run('notes', { ...note, id: 2, colour: 'red' })).toBe(2);
  expect(store.ask('notes', { kind: 'read', id: 1 })).toEqual(['a', 'b', 'eve', 'none']);
  expect(store.ask('notes', { kind: 'read', id: 2 })).toEqual(['a', 'b', 'eve', 'red']);
  const refusals = [
    [{ ...note, tags: ['a', 7] }, 'write.tags[1] must be a string'],
    [{ ...note, tags: ['a', 'b', 'c'] }, 'write.tags holds 3 items of at most 2'],
    [{ ...note, by: { name: 'eve' } }, 'write.by.isGuest must be true or false'],
    [{ ...note, by: { name: 'eve', isGuest: true, age: 7 } }, 'write.by has no field "age"'],
    [{ ...note, colour: 'green' }, 'write.colour must be one of red, blue'],
    [{ ...note, picture: 'x' }, 'write.picture must be bytes'],
    [{ ...note, more: 1 }, 'write has no field "more"'],
  ] as const;
  for (const [body, message] of refusals) expect(() => store.run('notes', body)).toThrow(message);
  expect(notes.mayGrow?.({ kind: 'write' })).toBe(true);
  expect(notes.mayGrow?.({ kind: 'wipe' })).toBe(false);
});

test.each([0, -1, 1.5, Number.NaN, '2'])('the version %o is rejected', (version) => {
  const machine = defineMachine({ name: 'notes', version: version as number, commands: {}, queries: {} });
  expect(() => new Store([machine])).toThrow('the version of the machine notes must be an integer from 1');
});
