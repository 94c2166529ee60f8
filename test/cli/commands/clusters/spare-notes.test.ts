import { expect, test } from 'vitest';
import { spareNotes } from '../../../../cli/commands/clusters/member/spare-notes.ts';

const later = { id: 4, afterMs: 600_000, dryRun: false };
const silent = [{ id: 3, silentMs: 240_000 }];

test('the note on an unresponsive node says which spare replaces it, and when', () => {
  const sooner = { id: 5, afterMs: 300_000, dryRun: false };
  expect(spareNotes({ spares: [later], silent })).toEqual([
    'node 3 has not responded for 4m00s: spare n4 will replace it in 6m00s',
  ]);
  expect(spareNotes({ spares: [later, sooner], silent })[0]).toContain('spare n5 will replace it in 1m00s');
  expect(spareNotes({ spares: [{ ...later, afterMs: 9_000 }], silent })[0]).toContain(
    'once the spare has caught up',
  );
  expect(spareNotes({ spares: [{ ...later, dryRun: true }], silent })[0]).toContain('would replace it');
  expect(spareNotes({ spares: [later], silent, replacing: { former: 3, spare: 4 } })[0]).toContain(
    'spare n4 is replacing it',
  );
});
