import { StoreError } from '../../lib/base/errors.ts';
import { Deadline } from '../../lib/process/deadline.ts';

/**
 * Limits a wait for a watch, which has no timeout of its own. After a failure, the caller closes the watch.
 *
 * @throws StoreError TIMEOUT
 */
export async function withTimeout<Result>(
  wait: Promise<Result>,
  timeoutMs: number = Infinity,
): Promise<Result> {
  if (timeoutMs === Infinity) return wait;
  using deadline = new Deadline(timeoutMs);
  return await new Promise((resolve, reject) => {
    const message = `the latest changes did not arrive within ${timeoutMs} ms`;
    deadline.signal.addEventListener('abort', () =>
      reject(new StoreError('TIMEOUT', message, { outcome: 'not-applied' })),
    );
    wait.then(resolve, reject);
  });
}
