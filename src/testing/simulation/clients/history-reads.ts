import type { KvQuery } from '../../../core/machine/store/keys/kv-types.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import { repeatUntilCalm } from '../repeat-until-calm.ts';
import { drawKey } from '../workloads/awkward-text.ts';
import { drawRange } from '../workloads/kv-workload.ts';
import { drawReadKind } from '../workloads/workload.ts';
import type { World } from '../world.ts';

const INTERVAL_MS = 400;
/** Maximum number of revisions that a historical read goes back. The store often retains fewer. */
const REVISIONS_BACK = 300;
const COMPACT_SHARE = 0.05;
const KEEP_SHARE = 0.05;
/** These overlap, so some rules are refused. Each covers a part of the keys of the workloads. */
const KEPT_PREFIXES = ['k1', 'k2', 'k10'];

/** Makes clients read keys at earlier revisions (MVCC), and occasionally compact the history or keep that of a prefix. */
export function driveHistoryReads(world: World, random: SeededRandom): void {
  const drawDelayUs = (): number => random.integer(1, 2 * INTERVAL_MS) * 1000;
  repeatUntilCalm(world, drawDelayUs, () => {
    const client = random.pick(world.clients);
    const { revision } = world.safety.reference;
    const wanted = Math.max(1, revision + 2 - random.integer(0, REVISIONS_BACK));
    if (random.chance(COMPACT_SHARE)) {
      const body = { kind: 'compact', revision: Math.max(1, revision - random.integer(0, REVISIONS_BACK)) };
      client.submit({ kind: 'command', machine: 'kvorum-past', body });
    } else if (random.chance(KEEP_SHARE)) {
      const body = {
        kind: 'keep-prefix',
        prefix: random.pick(KEPT_PREFIXES),
        revisionsMax: random.pick([0, 2, 50, 50]),
      };
      client.submit({ kind: 'command', machine: 'kvorum-past', body });
    } else {
      const body = drawHistoryQuery(random, wanted, world.swarm.clients.keys);
      client.submit({ kind: 'query', machine: 'kv', body, ...drawReadKind(random) });
    }
  });
}

function drawHistoryQuery(random: SeededRandom, revision: number, keys: number): KvQuery {
  const key = drawKey(random, keys);
  const choice = random.integer(1, 4);
  if (choice === 1) return { kind: 'get', key, revision };
  if (choice === 2) return { kind: 'changes', key, before: revision, limit: random.integer(1, 20) };
  return { ...drawRange(random, 0.1), revision };
}
