import { assert } from '../../src/lib/base/assert.ts';
import type { Operation } from './operations.ts';
import { VirtualClient } from './virtual-client.ts';
import { VirtualCluster } from './virtual-cluster.ts';

/** Virtual time in which followers apply the last entries, and all nodes store their state. */
const SETTLE_MS = 2_000;

/**
 * Runs the warm-up and the counted steps of an operation, and checks their results.
 *
 * @param count - runs and counts the last round
 */
export function runOperation(operation: Operation, count: (run: () => void) => void): void {
  const { steps, warmUpRounds, perStep, stepMs, prepare, countDone } = operation;
  const cluster = new VirtualCluster();
  const client = new VirtualClient(cluster);
  const encode = prepare(client);
  for (let round = 0; round <= warmUpRounds; round++) {
    cluster.responses.length = 0;
    const messages = Array.from({ length: steps }, (_, step) => encode(round * steps + step));
    cluster.advance(SETTLE_MS);
    const run = (): void => {
      for (const message of messages) {
        cluster.receive(message);
        cluster.advance(stepMs);
      }
      cluster.advance(SETTLE_MS);
    };
    if (round < warmUpRounds) run();
    else count(run);
  }
  const done = client.takeFrames().reduce((sum, frame) => sum + countDone(frame), 0);
  assert(done === steps * perStep, `all ${steps * perStep} operations succeed, not only ${done}`);
  assert(new Set(cluster.revisions).size === 1, 'all replicas have applied them');
}
