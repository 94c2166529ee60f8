import { expect, test } from 'vitest';
import { OPERATIONS } from '../../bench/instructions/operations.ts';
import { runOperation } from '../../bench/instructions/run-operation.ts';

test.each(Object.entries(OPERATIONS))(
  'a step of the counted operation %s succeeds on all replicas',
  (_, operation) => {
    let counted = 0;
    // It throws unless each operation of the step has the expected result.
    runOperation({ ...operation, steps: 1, warmUpRounds: 0 }, (run) => {
      counted += 1;
      run();
    });
    expect(counted).toBe(1);
  },
);
