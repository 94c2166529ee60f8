import type { Random } from '../../../../src/lib/base/random.ts';
import type { Link } from '../../faults/fault-network.ts';
import type { LinkFault, LinkFaultCounts } from '../../faults/link-fault.ts';
import { drawPartition, PARTITION_SHAPES } from '../../faults/partition-shapes.ts';
import { allLinks, clientLinks, linksOf, logarithmic } from './fault-context.ts';
import type { FaultKind, FaultContext, ActiveFault } from './fault-context.ts';

interface DrawnLinkFault {
  readonly fault: LinkFault;
  readonly tells: string;
}

interface LinkFaultKind {
  readonly name: string;
  /** Counters that show that the fault had an effect. */
  readonly counts: readonly (keyof LinkFaultCounts)[];
  readonly draw: (random: Random) => DrawnLinkFault;
}

const percent = (chance: number): string => `${(100 * chance).toFixed(1)}%`;

const LINK_FAULTS: readonly LinkFaultKind[] = [
  {
    name: 'delay',
    counts: ['delays'],
    draw: (random) => {
      const delayMs = logarithmic(random, 5, 1_000);
      const jitterMs = random.integer(0, 2 * delayMs);
      return { fault: { delayMs, jitterMs }, tells: `${delayMs} ms + ${jitterMs} ms of jitter` };
    },
  },
  {
    name: 'throttle',
    counts: ['throttles'],
    draw: (random) => {
      const bytesPerSecond = logarithmic(random, 1_000, 100_000);
      return { fault: { bytesPerSecond }, tells: `${bytesPerSecond} B/s` };
    },
  },
  { name: 'stall', counts: ['stalls'], draw: () => ({ fault: { stalled: true }, tells: 'stalled' }) },
  {
    name: 'resets',
    counts: ['resets'],
    draw: (random) => chance(random, 'resetChance', 'resets'),
  },
  { name: 'lost-bytes', counts: ['drops'], draw: (random) => chance(random, 'dropChance', 'lost') },
  { name: 'flipped-bits', counts: ['flips'], draw: (random) => chance(random, 'flipChance', 'flipped') },
  {
    name: 'cut-off-bytes',
    counts: ['truncations'],
    draw: (random) => chance(random, 'truncateChance', 'cut off'),
  },
];

function chance(random: Random, name: keyof LinkFault, word: string): DrawnLinkFault {
  const chance = logarithmic(random, 20, 300) / 1000;
  return { fault: { [name]: chance }, tells: `${percent(chance)} of chunks ${word}` };
}

/**
 * Randomly picks the affected links: a single link, all links of one node, or all links. A single link is one of the
 * leader's, if there is a leader, because followers send nothing to each other.
 */
function drawLinks(
  field: FaultContext,
  random: Random,
): { readonly links: readonly Link[]; readonly tells: string } {
  const all = allLinks(field);
  const dice = random.integer(1, 100);
  const link = random.pick(all);
  if (dice <= 25) {
    const leader = field.leader();
    // The leader of the latest sample may no longer be a member.
    const ofLeader = leader === undefined ? [] : linksOf(field, leader);
    const [from, to] = ofLeader.length === 0 ? link : random.pick(ofLeader);
    return { links: [[from, to]], tells: `${from} → ${to}` };
  }
  if (dice <= 65) return { links: linksOf(field, link[1]), tells: `node ${link[1]}` };
  return { links: all, tells: 'all links' };
}

async function injectLinkFault(
  field: FaultContext,
  links: readonly Link[],
  kind: LinkFaultKind,
  drawn: DrawnLinkFault,
  where: string,
): Promise<ActiveFault> {
  const sum = (): number => kind.counts.reduce((sum, name) => sum + field.network.counts[name], 0);
  const before = sum();
  const heal = await field.network.inject(links, drawn.fault);
  const nodes = [...new Set(links.flat())].filter((end) => end !== 'client');
  return { description: `${where}: ${drawn.tells}`, nodes, heal, fired: () => sum() - before, lingers: true };
}

const linkKinds: readonly FaultKind[] = LINK_FAULTS.map((kind) => ({
  name: kind.name,
  scope: 'network',
  lastsMs: [1_000, 6_000],
  strike: (field, random) => {
    const { links, tells: description } = drawLinks(field, random);
    return injectLinkFault(field, links, kind, kind.draw(random), description);
  },
}));

/** Affects the links from clients to all nodes, or only to the leader. Clients send almost nothing to followers. */
const clientKind: FaultKind = {
  name: 'clients',
  scope: 'network',
  lastsMs: [1_000, 5_000],
  strike: (field, random) => {
    const kind = random.pick(LINK_FAULTS);
    const hitsAll = random.chance(0.5);
    const links = clientLinks(field).filter(([, to]) => hitsAll || to === (field.leader() ?? to));
    const drawn = kind.draw(random);
    const where = links.length === 1 ? `clients → ${links[0]?.[1]}` : 'clients';
    return injectLinkFault(field, links, kind, { ...drawn, tells: `${kind.name}, ${drawn.tells}` }, where);
  },
};

const partitionKinds: readonly FaultKind[] = PARTITION_SHAPES.map((shape) => ({
  name: `partition-${shape}`,
  scope: 'network',
  lastsMs: [1_500, 7_000],
  strike: (field, random) => {
    const { links, tells: description } = drawPartition(shape, field.cluster.ids, field.leader(), random);
    if (links.length === 0) return undefined; // A ring of three nodes cuts no link.
    // Nodes detect a reset connection immediately, but a stalled one only by timeout.
    const silent = random.chance(0.5);
    const kind: LinkFaultKind = { name: 'cut', counts: ['cuts', 'stalls'], draw: () => drawn };
    const drawn: DrawnLinkFault = {
      fault: silent ? { stalled: true } : { cut: true },
      tells: silent ? 'silent' : 'reset',
    };
    return injectLinkFault(field, links, kind, drawn, description);
  },
}));

export const NETWORK_FAULTS: readonly FaultKind[] = [...linkKinds, clientKind, ...partitionKinds];
