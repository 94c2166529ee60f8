/** The process that callgrind runs. Its argument names an operation. */

import { execFileSync } from 'node:child_process';
import { loadavg } from 'node:os';

// A node's modules are also imported dynamically, which changes how they are bundled.
void Promise.all([import('./operations.ts'), import('./run-operation.ts')]).then(
  ([{ OPERATIONS }, { runOperation }]) => {
    const operation = OPERATIONS[process.argv[2] ?? ''];
    if (operation !== undefined) runOperation(operation, countInstructions);
  },
);

/** Callgrind writes and resets its count at each call of `loadavg`. Without instrumentation, the rest runs much faster. */
function countInstructions(run: () => void): void {
  execFileSync('vgdb', [`--pid=${process.pid}`, 'instrumentation', 'on'], { stdio: 'ignore' });
  loadavg();
  run();
  loadavg();
}
