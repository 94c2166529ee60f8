import type { MemberAddress, NodeStatus } from '../wire/client-frames.ts';
import type { PendingPromotion, RunningNode } from './running-node.ts';
import { failureOf, isReload, type StopReason } from './stop-reason.ts';

/**
 * A node with custom state machines, or with values on disk. If the time limit has interrupted the store's own code, as it
 * can after the process was paused, or if a value is unreadable, the node restarts within the process, and so rebuilds its
 * state from its disk. To its peers and clients, that is an ordinary restart.
 */
export class ReloadingNode implements RunningNode {
  readonly stopped: Promise<StopReason>;
  #node: RunningNode;
  #isStopping = false;

  constructor(node: RunningNode, restart: (address: string) => Promise<RunningNode>) {
    this.#node = node;
    this.stopped = this.#supervise(restart);
  }

  get address(): string {
    return this.#node.address;
  }

  get members(): readonly MemberAddress[] {
    return this.#node.members;
  }

  get wish(): PendingPromotion | undefined {
    return this.#node.wish;
  }

  status(): NodeStatus {
    return this.#node.status();
  }

  reloadCertificates(): void {
    this.#node.reloadCertificates();
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#node.stop();
    await this.stopped;
  }

  async #supervise(restart: (address: string) => Promise<RunningNode>): Promise<StopReason> {
    for (;;) {
      const { address } = this.#node;
      if (this.#isStopping) await this.#node.stop();
      const reason = await this.#node.stopped;
      if (!isReload(reason)) return reason;
      if (this.#isStopping) return { kind: 'asked' };
      try {
        this.#node = await restart(address);
      } catch (error) {
        return failureOf(error);
      }
    }
  }
}
