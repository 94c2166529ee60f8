import { hash } from 'node:crypto';
import type { Client } from '../../../client/client.ts';
import type { NodeStatus } from '../../../client/cluster/cluster-state.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { ServedNode } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { Message } from '../messages/messages.ts';

const POLL_INTERVAL_MS = 500;
const RESPONSE_TIMEOUT_MS = 1_000;
/** While the node is only slow to respond, and no other node responds, its last leader counts for this long. */
const STALL_MS_MAX = 10_000;

export type NodeViewOptions = Partial<Pick<ServedNode, 'readPage' | 'note' | 'hasClientCertAuth'>>;

/** Caches the status of the node that the server runs alongside, and of its cluster, by polling periodically. */
export class NodeView implements ServedNode {
  readonly client: Client;
  readonly logIn: ServedNode['logIn'];
  readonly readPage: ServedNode['readPage'];
  readonly note: ServedNode['note'];
  readonly hasClientCertAuth: boolean;
  /** Address of the node. */
  readonly endpoint: string;
  advertised: ServedNode['advertised'];
  /** Number of terms in which a leader was seen. */
  leaderChanges = 0;
  #lastLedTerm = 0;
  #isServing = false;
  readonly #timer: NodeJS.Timeout;
  readonly #listeners = new Set<() => void>();
  #status: NodeStatus | undefined;
  #polling: Promise<void> | undefined;
  /** Highest term seen. Patroni rejects a server whose term decreases. */
  #term = 0;
  /** Latest revision seen in a response or a status. */
  #revision = 0;
  #id: NodeId | undefined;
  #clusterId = 0n;
  #memberId = 0n;
  #leader: NodeId | undefined;
  /** Time (`performance.now()`) at which a node last responded. */
  #respondedMs = 0;

  /** @param endpoint - address of the node */
  constructor(client: Client, endpoint: string, logIn: ServedNode['logIn'], options: NodeViewOptions = {}) {
    this.client = client;
    this.logIn = logIn;
    this.readPage = options.readPage ?? refusePage;
    this.note = options.note ?? (() => undefined);
    this.hasClientCertAuth = options.hasClientCertAuth ?? false;
    this.endpoint = endpoint;
    this.#timer = setInterval(() => void this.refresh(), POLL_INTERVAL_MS).unref();
  }

  /**
   * Last status of the server's own node, or of another node while that one is unavailable. Undefined until one responds.
   */
  get status(): NodeStatus | undefined {
    return this.#status;
  }

  /** Id of the node that the server runs alongside. Undefined until it is known. */
  get id(): NodeId | undefined {
    return this.#id;
  }

  /** The current leader; undefined if there is none. */
  get leader(): NodeId | undefined {
    return this.#leader;
  }

  /** Builds the header of a response. The revision defaults to the latest one seen. */
  readonly header = (revision?: number): Message<'ResponseHeader'> => {
    if (revision !== undefined && revision > this.#revision) this.#revision = revision;
    return {
      cluster_id: this.#clusterId,
      member_id: this.#memberId,
      revision: revision ?? this.#revision,
      raft_term: this.#term,
    };
  };

  isServing(): boolean {
    return this.#isServing;
  }

  async readOwnStatus(timeoutMs: number): Promise<NodeStatus> {
    try {
      return await this.client.status(this.endpoint, { timeoutMs });
    } catch (cause) {
      const text = `this member's node at ${this.endpoint} is unavailable: ${errorMessage(cause)}`;
      throw new EtcdError('unavailable', text, { cause });
    }
  }

  /** Polls immediately. Never rejects. */
  refresh(): Promise<void> {
    this.#polling ??= this.#poll().finally(() => {
      this.#polling = undefined;
    });
    return this.#polling;
  }

  /** Calls `listener` after each poll. Returns a function that unsubscribes. */
  onPoll(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  close(): void {
    clearInterval(this.#timer);
    this.#listeners.clear();
  }

  async #poll(): Promise<void> {
    const options = { timeoutMs: RESPONSE_TIMEOUT_MS };
    const failure = { isLate: false };
    const local = await this.client.status(this.endpoint, options).catch((error: unknown) => {
      failure.isLate = error instanceof StoreError && error.code === 'TIMEOUT';
      return undefined;
    });
    this.#isServing = local?.leader !== undefined;
    this.#id = local?.nodeId ?? this.#id ?? (await this.#findId());
    // If the server's own node knows no leader, it may be partitioned, so ask all nodes.
    const all =
      local?.leader === undefined
        ? (await this.client.statusAll(options)).flatMap((each) => ('status' in each ? each.status : []))
        : [local];
    const best = all.find(({ leader }) => leader !== undefined) ?? local ?? all[0];
    if (best !== undefined) this.#respondedMs = performance.now();
    const isStalled =
      best === undefined && failure.isLate && performance.now() - this.#respondedMs < STALL_MS_MAX;
    if (!isStalled) this.#leader = best?.leader;
    if (best?.leader !== undefined && best.term !== this.#lastLedTerm) {
      this.#lastLedTerm = best.term;
      this.leaderChanges++;
    }
    if (best !== undefined) this.#note(local ?? best);
    for (const { term, revision } of all) {
      this.#term = Math.max(this.#term, term);
      this.#revision = Math.max(this.#revision, revision);
    }
    for (const listener of this.#listeners) listener();
  }

  #note(status: NodeStatus): void {
    this.#status = status;
    this.#clusterId = clusterIdOf(status.clusterId);
    this.#memberId = memberIdOf(this.#id ?? status.nodeId);
  }

  /** Looks up the node's id in the member list while the node itself is unavailable. */
  async #findId(): Promise<NodeId | undefined> {
    const list = await this.client.members.list({ timeoutMs: RESPONSE_TIMEOUT_MS }).catch(() => undefined);
    return list?.members.find(({ address }) => address === this.endpoint)?.id;
  }
}

function refusePage(): Promise<never> {
  const text = 'this server cannot inspect the nodes: use `npx kvorum` instead';
  return Promise.reject(new EtcdError('unimplemented', text, { prefix: '' }));
}

/** Returns a node's id as etcd clients see it. */
export function memberIdOf(id: NodeId): bigint {
  return BigInt(id);
}

/** Returns a cluster's id as etcd clients see it. It has 52 bits, because longer ids are much slower to encode. */
export function clusterIdOf(clusterId: string): bigint {
  return hash('sha256', clusterId, 'buffer').readBigUInt64BE(0) >> 12n;
}
