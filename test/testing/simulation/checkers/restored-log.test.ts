import { expect, test } from 'vitest';
import { bodyForLog } from '../../../../src/core/machine/root/body-for-log.ts';
import { createRoot, type Root } from '../../../../src/core/machine/root/root.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { PROTOCOL_VERSION } from '../../../../src/lib/base/version.ts';
import { checkRestoredLog } from '../../../../src/testing/simulation/checkers/restored-log.ts';
import type { ReferenceEntry } from '../../../../src/testing/simulation/monitors/reference.ts';

/** Opens ten sessions, and checks a restore from the first half of the log. */
function check(root: Root): void {
  const tree = new RecordTree();
  const random = new SeededRandom(1);
  const entries = new Map<number, ReferenceEntry>();
  const apply = (machine: string, given: unknown): void => {
    const index = entries.size + 1;
    const body = bodyForLog({ machine, body: given }, random);
    const logged = { machine, session: undefined, body, timeMs: index, wallMs: 0 };
    const outcome = root.apply(tree, logged, { index, term: 1 });
    entries.set(index, { index, logged, outcome, effective: true });
  };
  apply('clock', { raiseTo: PROTOCOL_VERSION });
  for (let count = 0; count < 10; count++) apply('sessions', { kind: 'open', ttlMs: 60_000 });
  checkRestoredLog(root, new SeededRandom(2), { entries });
}

test('a restored log must not reuse the session ids that clients already have', () => {
  const root = createRoot([]);
  check(root);
  const numbered: Root = {
    ...root,
    apply: (tree, { body, ...logged }, position) =>
      root.apply(tree, { ...logged, body: { ...(body as object), drawnId: undefined } }, position),
  };
  expect(() => check(numbered)).toThrow('opens session 6, which a client has already');
});
