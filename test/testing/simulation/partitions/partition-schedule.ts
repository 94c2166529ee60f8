/** Schedules that split a simulated cluster while clients call. They are plain data, so fast-check can shrink them. */

import fc from 'fast-check';
import type { SimulatedCall } from '../../../../src/testing/simulation/calls.ts';
import { linksAcross } from '../../../../src/testing/simulation/faults/links.ts';
import type { NetworkSwarm } from '../../../../src/testing/simulation/faults/swarm.ts';
import { toText } from '../../../../src/testing/simulation/violation.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';

/** Completes a generated call with what only the run knows, such as the ID of a product. */
export type CompleteCall = (call: SimulatedCall) => SimulatedCall;

export interface Schedule {
  /** Decides latencies and election timeouts. */
  readonly seed: number;
  readonly links: keyof typeof LINKS;
  readonly splits: readonly Split[];
}

interface Split {
  /** The minority, as offsets from the leader's ID: 0 is the leader. */
  readonly minority: readonly number[];
  /** The calls during the split, each `afterMs` after the previous one. */
  readonly calls: readonly {
    readonly afterMs: number;
    readonly client: number;
    readonly call: SimulatedCall;
  }[];
  /** Time from the last call until the split heals. */
  readonly healAfterMs: number;
  /** The nodes that crash as it heals. They lose what they have not synced. */
  readonly crash: 'none' | 'leader' | 'all';
  /** Time until the next split. */
  readonly pauseMs: number;
}

const DOWN_MS = 200;

/** The links between the nodes. The election timeout is four of the longest round trips. */
export const LINKS: Readonly<Record<'local' | 'distant' | 'distant and slow', Partial<NetworkSwarm>>> = {
  local: {},
  distant: { roundTripMaxUs: 100_000, resetsConnections: true },
  'distant and slow': { roundTripMaxUs: 100_000, bytesPerSecondMin: 4000 },
};

/** Every schedule, however far it is shrunk, has a split with a call during it. */
export function schedules(nodes: number, call: fc.Arbitrary<SimulatedCall>): fc.Arbitrary<Schedule> {
  const split = fc.record({
    minority: fc.uniqueArray(fc.nat(nodes - 1), { minLength: 1, maxLength: Math.floor(nodes / 2) }),
    calls: fc.array(fc.record({ afterMs: timeMs(0, 300), client: fc.nat(2), call }), { minLength: 1 }),
    healAfterMs: timeMs(50, 2000),
    crash: fc.constantFrom('none', 'none', 'leader', 'all'),
    pauseMs: timeMs(0, 1500),
  });
  return fc.record({
    seed: fc.noShrink(fc.nat()),
    splits: fc.array(split, { minLength: 1, maxLength: 4 }),
    links: fc.constantFrom('local', 'distant', 'distant and slow'),
  });
}

/** Coarse times shrink in a few steps. */
function timeMs(min: number, max: number): fc.Arbitrary<number> {
  return fc.integer({ min: min / 50, max: max / 50 }).map((steps) => steps * 50);
}

/** Runs the splits, and passes a line for each step to `log` before it takes effect. */
export function runSplits(
  world: World,
  { splits }: Schedule,
  complete: CompleteCall,
  log: (line: string) => void,
): void {
  const note = (text: string): void =>
    log(`${(world.events.nowUs / 1000).toFixed(0).padStart(6)} ms  ${text}`);
  const ids = world.nodes.map(({ id }) => id);
  for (const { minority, calls, healAfterMs, crash, pauseMs } of splits) {
    const leader = world.leader?.id;
    const side = new Set(minority.map((offset) => (((leader ?? 1) - 1 + offset) % ids.length) + 1));
    const lastsMs = calls.reduce((sum, { afterMs }) => sum + afterMs, healAfterMs);
    note(
      `partition ${[...side].join()}/${ids.filter((id) => !side.has(id)).join()} (leader: ${leader ?? 'none'})`,
    );
    world.perform({ kind: 'partition', links: linksAcross(ids, side), lastsMs });
    for (const { afterMs, client, call } of calls) {
      world.run(afterMs);
      note(`client ${client + 1}: ${call.machine} ${toText(call.body)}`);
      world.clients[client]!.submit(complete(call));
    }
    world.run(healAfterMs);
    note(crash === 'none' ? 'heal' : `heal, and crash: ${crash}`);
    if (crash === 'leader') world.perform({ kind: 'crash', target: 'leader', downMs: DOWN_MS });
    if (crash === 'all') world.perform({ kind: 'power-cut', downMs: DOWN_MS });
    world.run(pauseMs);
  }
}
