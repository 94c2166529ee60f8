import { expect, test } from 'vitest';
import { DataLossDetector } from '../../../src/node/peers/peer-group.ts';

test("a peer's claim that this node has lost data is believed after five reports", () => {
  const loss = new DataLossDetector();
  const report = { from: 1, what: 'it ends at 3', isOwnLoss: true };
  const wrong = { from: 2, what: 'another leader', isOwnLoss: false };
  expect([1, 2].map(() => loss.detect([report, wrong, report]))).toEqual([undefined, undefined]);
  expect(loss.detect([wrong])).toBeUndefined();
  expect(loss.detect([report])).toBe('it ends at 3');
});
