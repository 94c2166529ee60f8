import { assert } from '../../../lib/base/assert.ts';
import { binaryText, displayText } from '../../../lib/base/binary-string.ts';
import type { Index, NodeId } from '../../../lib/base/flavor.ts';
import { isBuiltIn } from '../../machine/root/built-in-requests.ts';
import type { StateHashMessage } from '../../raft/message.ts';
import type { RecordSweep, SpaceChecksums } from '../../records/record-sweep.ts';
import type { Divergence } from '../shared/status.ts';
import { decodePayload, encodePayload } from './audit-payload.ts';

/** Hash of a node's state as of the entry at `index`. All nodes hash their state at that same index. */
export type StateHash = Pick<StateHashMessage, 'index' | 'hash'>;

interface Hashing {
  readonly index: Index;
  readonly sweep: RecordSweep;
}

/** Number of audits (rounds of state hash comparison) whose hashes are retained, since nodes finish at different times. */
const AUDITS_MAX = 4;

/**
 * Detects diverging state by comparing hashes across nodes. All nodes apply the same log, so at the same entry they must
 * hold the same records. If they do not, a state machine is not deterministic, or memory or a disk has returned wrong data.
 *
 * The leader appends an entry that requests an audit. Each node hashes its state as of that entry, a few records at a time,
 * and sends the hash to the other nodes.
 */
export class StateAudit {
  readonly #self: NodeId;
  #hashing: Hashing | undefined;
  readonly #audits = new Map<Index, Map<NodeId, string>>();

  constructor(self: NodeId) {
    this.#self = self;
  }

  /** Whether this node is still hashing its state. */
  get isUnderWay(): boolean {
    return this.#hashing !== undefined;
  }

  /** Starts hashing the state as of the entry at `index`. No other audit may be in progress. */
  begin(sweep: RecordSweep, index: Index): void {
    assert(!this.isUnderWay, 'one audit at a time');
    this.#hashing = { index, sweep };
  }

  /** Hashes up to about this many further records. Returns the hash to send to the other nodes once it is complete. */
  step(recordsMax: number): StateHash | undefined {
    if (this.#hashing === undefined) return undefined;
    const { index, sweep } = this.#hashing;
    const checksums = sweep.step(recordsMax);
    if (checksums === undefined) return undefined;
    const hash = encodeChecksums(checksums);
    this.#hashing = undefined;
    this.addHash(this.#self, { index, hash });
    return { index, hash };
  }

  /** Cancels hashing, which releases the memory of the state. */
  cancel(): void {
    this.#hashing = undefined;
  }

  addHash(from: NodeId, { index, hash }: StateHash): void {
    const audit = this.#audits.get(index) ?? new Map<NodeId, string>();
    this.#audits.set(index, audit.set(from, binaryText(hash, 0, hash.length)));
    const oldest = [...this.#audits.keys()].toSorted((one, other) => one - other);
    for (const old of oldest.slice(0, -AUDITS_MAX)) this.#audits.delete(old);
  }

  /**
   * Returns the nodes whose state hash differs from the hash that a majority of `voters` agrees on. For each node, only
   * the newest audit counts that has both that node's hash and a majority.
   */
  divergences(voters: readonly NodeId[]): readonly Divergence[] {
    const found = new Map<NodeId, Divergence | undefined>();
    for (const index of [...this.#audits.keys()].toSorted((one, other) => one - other)) {
      const audit = this.#audits.get(index) ?? new Map<NodeId, string>();
      const agreed = majorityOf(voters.map((id) => audit.get(id)));
      if (agreed === undefined) continue;
      for (const [node, hash] of audit)
        found.set(node, hash === agreed ? undefined : { node, index, space: differingSpace([hash, agreed]) });
    }
    return [...found.values()].filter((each) => each !== undefined);
  }

  /** Returns the difference in the newest audit that has several hashes, if no majority of `voters` agrees in it. */
  withoutMajority(voters: readonly NodeId[]): Divergence | undefined {
    const [index, audit] =
      [...this.#audits].toSorted(([one], [other]) => one - other).findLast(([, { size }]) => size > 1) ?? [];
    if (index === undefined || audit === undefined) return undefined;
    if (majorityOf(voters.map((id) => audit.get(id))) !== undefined) return undefined;
    const [node = 0, ...rest] = [...audit.keys()].toSorted((one, other) => one - other);
    const others = rest.filter((id) => audit.get(id) !== audit.get(node));
    return others.length === 0
      ? undefined
      : { node, index, others, space: differingSpace([...audit.values()]) };
  }
}

/** Describes a divergence, for alarms and the log. */
export function describeDivergence({ node, index, others, space, key }: Divergence): string {
  const from = others === undefined ? 'the majority' : `node ${others.join(' and node ')}`;
  const machine =
    space === undefined ? '' : `, in ${DERIVED_SPACES.get(space) ?? `the state machine ${space}`}`;
  const first = key === undefined ? '' : `, first at the key ${JSON.stringify(displayText(key))}`;
  const advice =
    others === undefined
      ? ''
      : '. No majority agrees: fix the cause, make the node whose state you keep the leader, and restart each other node with --rebuild';
  return `the state of node ${node} as of entry ${index} differs from that of ${from}${machine}${first}${advice}`;
}

/** The spaces that any state machine's commands change, and what they hold. */
const DERIVED_SPACES: ReadonlyMap<string, string> = new Map([
  ['history', 'the events of commands'],
  ['sessions', 'the results of commands'],
  ['root', 'the revision or the metadata of the store'],
]);

function encodeChecksums(checksums: SpaceChecksums): Uint8Array {
  return encodePayload({
    kind: 'spaces',
    names: checksums.map(([name]) => name),
    sums: checksums.map(([, bytes]) => bytes.join('.')),
  });
}

/** Of the spaces whose checksums differ, returns the one that most likely caused the other differences. */
function differingSpace(hashes: readonly string[]): string | undefined {
  const nodes: ReadonlyMap<string, string | undefined>[] = [];
  for (const hash of hashes) {
    const payload = decodePayload(hash);
    if (payload?.kind !== 'spaces') return undefined;
    nodes.push(new Map(payload.names.map((name, at) => [name, payload.sums[at]])));
  }
  const differing = [...new Set(nodes.flatMap((sums) => [...sums.keys()]))]
    .filter((name) => nodes.some((sums) => sums.get(name) !== nodes[0]?.get(name)))
    .toSorted();
  const machines = differing.filter((name) => !DERIVED_SPACES.has(name));
  const derived = [...DERIVED_SPACES.keys()].find((name) => differing.includes(name));
  return machines.find((name) => !isBuiltIn(name)) ?? machines[0] ?? derived;
}

function majorityOf(hashes: readonly (string | undefined)[]): string | undefined {
  return hashes.find(
    (hash) => hash !== undefined && hashes.filter((other) => other === hash).length * 2 > hashes.length,
  );
}
