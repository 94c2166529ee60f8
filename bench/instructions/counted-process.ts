/** The process that valgrind runs. Its argument names an operation. */

import { spawnSync } from 'node:child_process';

// A node's modules are also imported dynamically, which changes how they are bundled.
void Promise.all([import('./operations.ts'), import('./run-operation.ts')]).then(
  ([{ OPERATIONS }, { runOperation }]) => {
    const operation = OPERATIONS[process.argv[2] ?? ''];
    if (operation !== undefined) runOperation(operation, printCount);
  },
);

/** A forked process inherits the count so far, and valgrind prints it when that process exits, here after a failed exec. */
function printCount(): void {
  spawnSync(`${process.execPath}.missing`, { stdio: 'inherit' });
}
