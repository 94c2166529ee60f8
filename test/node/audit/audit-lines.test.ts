import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { AppliedChange } from '../../../src/core/machine/root/applied-change.ts';
import { auditLine } from '../../../src/node/audit/audit-line.ts';
import { AuditLines } from '../../../src/node/audit/audit-lines.ts';

const text = (lines: AuditLines): string => Buffer.from(lines.take()).toString();

const NAMES = ['kv', 'bench', 'a"b', '\\', '', 'é'] as const;
const name = fc.constantFrom(...NAMES);
const key = fc.oneof(name, fc.string(), fc.string({ unit: 'binary' }), fc.string({ minLength: 190 }));
const number = fc.oneof(fc.constantFrom(0, 9, 10, Number.MAX_SAFE_INTEGER), fc.maxSafeNat());
const events = fc.array(fc.tuple(name, key, fc.constant(null)), { minLength: 1, maxLength: 2 });

/** Changes that often share a prefix with the previous change, since there are few names and times. */
const change: fc.Arbitrary<AppliedChange> = fc.record({
  by: fc.record({ user: name, address: fc.constantFrom('127.0.0.1', '::1') }),
  index: number,
  revision: number,
  wallMs: fc.constantFrom(1_000, 2_000),
  machine: name,
  kind: fc.option(name, { nil: undefined }),
  record: fc.option(
    fc.oneof(
      events.map((each) => [each]),
      fc.tuple(name, events),
    ),
    { nil: undefined },
  ),
});

test('the line of a change does not depend on the changes before it', async () => {
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 40 }), (changes) => {
      const lines = new AuditLines();
      for (const each of changes) expect(lines.add(each)).toBe(true);
      expect(text(lines)).toBe(changes.map((each) => `${auditLine(each)}\n`).join(''));
    }),
  );
});

test('a change that does not fit in the buffer is rejected, and fits once the buffer is emptied', () => {
  const by = { user: 'ann', address: '127.0.0.1' };
  const common = { by, wallMs: 1_000, machine: 'kv', kind: 'put' } as const;
  const changeAt = (index: number): AppliedChange => {
    const record = ['kv', [['put', `key ${index}`, null]]] as const;
    return { ...common, index, revision: index, record };
  };
  const lines = new AuditLines();
  let index = 1;
  while (lines.add(changeAt(index))) index++;
  const noted = text(lines).split('\n').slice(0, -1);
  expect(noted).toEqual(Array.from({ length: index - 1 }, (_, at) => auditLine(changeAt(at + 1))));
  expect(lines.add(changeAt(index))).toBe(true);
  expect(text(lines)).toBe(`${auditLine(changeAt(index))}\n`);
});
