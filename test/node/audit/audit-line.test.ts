import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { auditLine } from '../../../src/node/audit/audit-line.ts';

test('every change can be written as one line of JSON', async () => {
  const text = fc.oneof(
    fc.string(),
    fc.string({ unit: 'binary' }),
    fc.constantFrom('"', '\\', '\n', '\u2028'),
  );
  await fc.assert(
    fc.property(text, text, text, text, (user, address, machine, kind) => {
      const change = { by: { user, address }, index: 7, revision: 5, wallMs: 1_000, machine, kind } as const;
      const line = auditLine({ ...change, record: [[[kind, 'a"b', undefined]]] });
      expect(line).not.toContain('\n');
      expect(JSON.parse(line)).toEqual({
        time: '1970-01-01T00:00:01.000Z',
        user,
        address,
        command: `${machine} ${kind}`,
        changes: [{ machine, kind, key: 'a"b' }],
        revision: 5,
        index: 7,
      });
    }),
  );
});
