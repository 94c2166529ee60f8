import { readPendingErasure, readPurgeIndex } from '../../../core/machine/store/history/erasure-records.ts';
import { MVCC } from '../../../core/machine/store/history/mvcc-requests.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import { repeatUntilCalm } from '../repeat-until-calm.ts';
import { claim } from '../violation.ts';
import type { World } from '../world.ts';

const NAME = 'an erasure completes on every member';
const INTERVAL_MS = 4_000;
const COMPLETION_LIMIT_MS = 120_000;
const COMMAND_INTERVAL_MS = 100;

/** Makes clients request erasures, which compact the history and every node's log, and rewrite every node's state. */
export function driveErasures(world: World, random: SeededRandom): void {
  const drawDelayUs = (): number => random.integer(1, 2 * INTERVAL_MS) * 1000;
  repeatUntilCalm(world, drawDelayUs, () => {
    random.pick(world.clients).submit({ kind: 'command', machine: MVCC, body: { kind: 'erase' } });
  });
}

/**
 * Checks that, once the faults are over, every member has purged its files up to the last erasure. The disks check
 * what each purge leaves behind.
 *
 * @throws Violation
 */
export function settleErasures(world: World): void {
  const records = world.safety.reference.tree.space(MVCC);
  const missing = (): readonly number[] =>
    [...(world.leader?.replica?.configuration.members.keys() ?? world.nodes.map(({ id }) => id))].filter(
      (id) => world.node(id).disk.state.purged < readPurgeIndex(records),
    );
  const isDone = (): boolean => readPendingErasure(records) === undefined && missing().length === 0;
  const [client] = world.clients;
  for (let ms = 0; ms < COMPLETION_LIMIT_MS && !isDone(); ms += COMMAND_INTERVAL_MS) {
    // A segment whose last entries were truncated is removed only once the log has grown to its former length.
    if (client?.idle === true)
      client.submit({ kind: 'command', machine: 'sessions', body: { kind: 'close', id: 1 } });
    world.run(COMMAND_INTERVAL_MS);
  }
  claim(isDone(), NAME, () => `step ${readPendingErasure(records)?.step}, missing nodes ${missing().join()}`);
  if (readPurgeIndex(records) > 0) world.coverage.count('erasure complete on every member');
}
