import { expect, test } from 'vitest';
import { runSpares } from './faults/spare-runs.ts';

const BASE = Number(process.env['SEED']) % 1_000_000;
const RUNS = 20;

test('spares safely replace unresponsive voters under every other fault', () => {
  let replaced = 0;
  for (let seed = BASE; seed < BASE + RUNS; seed++) {
    const { failure, marks } = runSpares({ seed, nodes: 2 + (seed % 4) });
    expect(failure, `seed ${seed}`).toBeUndefined();
    replaced += marks['silent voter replaced by a spare'] ?? 0;
  }
  expect(replaced).toBeGreaterThan(0);
});
