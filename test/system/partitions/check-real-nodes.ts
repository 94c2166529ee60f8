/** The partition property of the shipped client and transport, for which the simulator has substitutes. */

import { setTimeout } from 'node:timers/promises';
import * as fc from 'fast-check';
import { errorMessage } from '../../../src/lib/base/errors.ts';
import type { Link } from '../../stress/faults/fault-network.ts';
import { checkProperty } from '../../support/check-property.ts';
import { checkClientLoad } from './client-load.ts';
import { IDS, ProxiedProcesses } from './proxied-processes.ts';

export interface RealReport {
  readonly cases: number;
  readonly calls: number;
  /** A line for each fault of all cases. */
  readonly schedule: readonly string[];
  readonly failure: string | undefined;
}

const CASES = 3;
/** With some latency, most faults meet calls that are replicated, but not yet acknowledged. */
const PEER_DELAY_MS = 5;

const LINKS = {
  'all links': (id: number): readonly Link[] => [...LINKS['peer links'](id), ['client', id]],
  'peer links': (id: number): readonly Link[] =>
    IDS.flatMap((other): Link[] =>
      other === id
        ? []
        : [
            [id, other],
            [other, id],
          ],
    ),
  'outgoing links': (id: number): readonly Link[] => LINKS['peer links'](id).filter(([from]) => from === id),
  'one link': (id: number): readonly Link[] => LINKS['peer links'](id).slice(0, 2),
};

interface Fault {
  readonly kind: 'pause' | 'kill' | 'stall' | 'cut';
  /** Offset from the leader's ID. */
  readonly node: number;
  /** What a stall or a cut affects. */
  readonly links: keyof typeof LINKS;
  readonly afterMs: number;
  readonly lastsMs: number;
}

const faults: fc.Arbitrary<Fault> = fc.record({
  kind: fc.constantFrom('pause', 'kill', 'stall', 'cut'),
  node: fc.constantFrom(0, 0, 0, 0, 1, 2),
  links: fc.constantFrom('all links', 'all links', 'peer links', 'outgoing links', 'one link'),
  afterMs: fc.integer({ min: 200, max: 1000 }),
  lastsMs: fc.constantFrom(500, 2000, 2500, 3000),
});

/** Runs generated schedules on one cluster, until one fails. Real time decides the outcome, so they are not shrunk. */
export async function checkRealNodes(seed: number): Promise<RealReport> {
  await using cluster = new ProxiedProcesses();
  await cluster.startAll();
  cluster.network.inject(IDS.flatMap(LINKS['outgoing links']), { delayMs: PEER_DELAY_MS });
  const schedule: string[] = [];
  let calls = 0;
  const property = fc.property(fc.array(faults, { minLength: 3, maxLength: 5 }), async (steps) => {
    calls += await checkClientLoad(cluster.endpoints, `case-${schedule.length}`, async () => {
      for (const step of steps) await inject(cluster, step, (line) => schedule.push(line));
    });
  });
  const { failed, numRuns, errorInstance } = await checkProperty(property, {
    seed,
    numRuns: CASES,
    plugins: [fc.unbiased()],
    endOnFailure: true,
  });
  return { cases: numRuns, calls, schedule, failure: failed ? errorMessage(errorInstance) : undefined };
}

async function inject(cluster: ProxiedProcesses, fault: Fault, log: (line: string) => void): Promise<void> {
  const { kind, links, afterMs, lastsMs } = fault;
  const leader = await cluster.leader();
  const id = ((leader - 1 + fault.node) % IDS.length) + 1;
  await setTimeout(afterMs);
  const what = kind === 'pause' || kind === 'kill' ? kind : `${kind} ${links} of`;
  log(`after ${String(afterMs).padStart(4)} ms  leader ${leader}  ${what} node ${id} for ${lastsMs} ms`);
  const undo = await begin(cluster, fault, id);
  await setTimeout(lastsMs);
  undo();
}

async function begin(cluster: ProxiedProcesses, { kind, links }: Fault, id: number): Promise<() => void> {
  if (kind === 'pause') return cluster.pause(id);
  if (kind !== 'kill')
    return cluster.network.inject(LINKS[links](id), { cut: kind === 'cut', stalled: kind === 'stall' });
  await cluster.kill(id);
  return () => cluster.start(id);
}
