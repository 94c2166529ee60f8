import type { InstanceAddress } from '../sockets/instance-link.ts';
import { isHostLost } from '../sockets/is-host-lost.ts';

/** A connection to an instance, as evidence of whether its host is alive. */
export interface WatchedConnection {
  /** Whether the same request has been waiting for its response since the previous call of this method. */
  isWaitingStill(): boolean;
  /** Whether any byte has been received since the previous call of this method. */
  hasReceived(): boolean;
}

/**
 * Detects that an instance's host is dead. A dead host does not close its connections, so requests would otherwise
 * wait for their full timeout.
 */
export class HostWatch {
  readonly #address: InstanceAddress;
  readonly #lostHostMs: number;
  readonly #connections: ReadonlySet<WatchedConnection>;
  readonly #onLost: () => void;
  #isProbing = false;

  constructor(
    address: InstanceAddress,
    lostHostMs: number,
    connections: ReadonlySet<WatchedConnection>,
    onLost: () => void,
  ) {
    this.#address = address;
    this.#lostHostMs = lostHostMs;
    this.#connections = connections;
    this.#onLost = onLost;
  }

  /** Probes the host if a request is waiting and all connections are silent. Call it every second. */
  check(): void {
    if (this.#isProbing) return;
    const isWaiting = Array.from(this.#connections, (connection) => connection.isWaitingStill()).includes(
      true,
    );
    if (!this.#hasReceived() && isWaiting) void this.#probe();
  }

  #hasReceived(): boolean {
    return Array.from(this.#connections, (connection) => connection.hasReceived()).includes(true);
  }

  async #probe(): Promise<void> {
    this.#isProbing = true;
    const isLost = await isHostLost(this.#address, this.#lostHostMs);
    this.#isProbing = false;
    if (isLost && !this.#hasReceived()) this.#onLost();
  }
}
