import { type Client, connect } from '../../../../src/client/client.ts';
import type { Order } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { retry } from '../../../../src/lib/process/retry.ts';
import type { VirtualCluster } from '../../../support/virtual/virtual-cluster.ts';
import { VirtualProcess } from '../../../support/virtual/virtual-process.ts';
import { type Change, LOCK, SERVICE, SKU, type StoreState, toChange } from './store-state.ts';

const NO_DEADLINE = { timeoutMs: Infinity };
const RETRIES = { delayMs: 300, shouldRetry: (error: unknown) => error instanceof StoreError };

/** `users.register` would compute the hash in a real thread. */
const PASSWORD_HASH = {
  algorithm: 'scrypt',
  cost: 16_384,
  blockSize: 8,
  parallelization: 1,
  salt: new Uint8Array(16),
  hash: new Uint8Array(32),
};

/** Administers the cluster and reads the store for the checks, over links that no fault cuts. It runs in the test's process. */
export class Operator {
  readonly process: VirtualProcess = VirtualProcess.current;
  readonly client: Client;
  /** The shop's only customer. */
  userId = 0;
  /** The highest revision that may have been compacted. */
  compactedRevision = 0;
  /** Number of committed membership changes. */
  memberChanges = 0;
  isChangingMembers = false;
  readonly #cluster: VirtualCluster;
  readonly #history: Change[] = [];
  #lastCopy = Promise.resolve(0);

  constructor(cluster: VirtualCluster) {
    this.#cluster = cluster;
    this.client = connect(cluster.endpoints);
  }

  async openShop(): Promise<void> {
    await this.client.shop.products.add({ sku: SKU, name: 'Mug', priceMinor: 1, stock: 1e6 }, NO_DEADLINE);
    const user = {
      kind: 'register-user',
      name: 'ada',
      email: 'ada@example.org',
      passwordHash: PASSWORD_HASH,
    };
    const { result } = await this.client.machine('shop').command(user);
    this.userId = (result as { user: { userId: number } }).user.userId;
  }

  /** Resolves to the revision of the put. */
  async put(key: string): Promise<number> {
    return (await retry(RETRIES, () => this.client.kv.put(key, '', NO_DEADLINE))).revision;
  }

  readStore(): Promise<StoreState> {
    return retry(RETRIES, async () => {
      await this.#copyHistory();
      const orders: Order[] = [];
      for await (const order of this.client.shop.orders.list(this.userId)) orders.push(order);
      const instances = await this.client.registry.lookup(SERVICE);
      const holder = await this.client.locks.election(LOCK).leader();
      return { history: this.#history, orders, instances, lockToken: holder?.token };
    });
  }

  /** Tries once, since faults may prevent it. */
  async compact(): Promise<void> {
    this.compactedRevision = await this.#copyHistory();
    await this.client.past.compact(this.compactedRevision).catch(() => undefined);
  }

  /** Tries once, since faults may prevent it. */
  async transfer(id: number): Promise<void> {
    await this.client.leader.transfer(id).catch(() => undefined);
  }

  /** Demotes a voter and promotes it again, or replaces it by a new node. Does nothing during a change, or after a replacement. */
  async changeMembers(kind: 'demote' | 'replace', id: number): Promise<void> {
    const { nodes, endpoints } = this.#cluster;
    const { members } = this.client;
    if (this.isChangingMembers || nodes.length > endpoints.length) return;
    this.isChangingMembers = true;
    if (kind === 'demote') {
      await this.#changeRole(id, 'learner', () => members.demote(id));
      await this.#changeRole(id, 'voter', () => members.promote(id));
    } else {
      const learner = await retry(RETRIES, () => this.#cluster.addLearner(this.client));
      // The last node stays, since some applications know no other.
      const former = id === endpoints.length ? 1 : id;
      await this.#changeRole(learner.id, 'voter', () => members.replace(former, learner.id));
    }
    this.isChangingMembers = false;
  }

  async #changeRole(id: number, role: string, change: () => Promise<void>): Promise<void> {
    await retry(RETRIES, async () => {
      const { members } = await this.client.members.list();
      if (members.find((member) => member.id === id)?.role !== role) await change();
    });
    this.memberChanges++;
  }

  /** Copies the history up to now, and resolves to its last revision. */
  #copyHistory(): Promise<number> {
    this.#lastCopy = this.#lastCopy.then(async (copied) => {
      const revision = await this.put('copied');
      for await (const event of this.client.watch({ prefix: '', fromRevision: copied + 1 })) {
        this.#history.push(toChange(event));
        if (event.revision >= revision) break;
      }
      return revision;
    });
    return this.#lastCopy;
  }
}
