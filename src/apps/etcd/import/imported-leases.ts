import type { Client } from '../../../client/client.ts';
import { formatLeaseId, toLeaseId } from '../../../client/lease/lease-id.ts';
import { LEASE_REQUESTS } from '../../../core/machine/store/keys/lease-requests.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { RunningEtcd } from './running-etcd.ts';

/** Interval in ms between lease renewals. It is well below etcd's shortest lease TTL of 2 s. */
const RENEW_INTERVAL_MS = 600;
const EXPIRED_TTL_SECONDS = 10;

/** Leases imported from etcd. The importer renews them, so that they survive until their holders switch to this cluster. */
export class ImportedLeases implements Disposable {
  readonly #client: Client;
  readonly #ids = new Set<bigint>();
  /** Leases that expired in this cluster although they were being renewed. */
  readonly #lost = new Set<bigint>();
  readonly #timer: NodeJS.Timeout;

  constructor(client: Client) {
    this.#client = client;
    this.#timer = setInterval(() => this.#renew(), RENEW_INTERVAL_MS);
  }

  has(id: bigint): boolean {
    return this.#ids.has(id);
  }

  /** Grants a lease with its etcd id. An existing lease with that id is accepted, because an earlier import created it. */
  async add(id: bigint, seconds: number): Promise<void> {
    // A lease that has expired in etcd is still needed until the deletion of its keys arrives.
    const ttlMs = (seconds > 0 ? seconds : EXPIRED_TTL_SECONDS) * 1_000;
    const grant = { kind: 'grant', id: toLeaseId(id), ttlMs } as const;
    for (;;) {
      const { result } = await this.#client.machine(LEASE_REQUESTS).command(grant);
      if (result.kind !== 'refused') break;
      if (result.reason !== 'lease-exists')
        throw new StoreError('BAD_REQUEST', 'the cluster has too many leases');
      if ((await this.#client.leases.keepAlive(id)) !== undefined) break;
    }
    this.#ids.add(id);
  }

  /**
   * Checks that no lease has expired here that is still alive in etcd, because its keys would be missing.
   *
   * @param etcd - undefined for a snapshot
   * @throws StoreError LEASE_GONE
   */
  async check(etcd?: Pick<RunningEtcd, 'leaseTtlOf'>): Promise<void> {
    for (const id of this.#lost) {
      if ((await etcd?.leaseTtlOf(id)) !== 0) {
        const message = `lease ${formatLeaseId(id)} expired during the import, and its keys were deleted`;
        throw new StoreError('LEASE_GONE', message, { advice: 'Run the import again.' });
      }
      this.#lost.delete(id);
    }
  }

  #renew(): void {
    for (const id of this.#ids)
      void this.#client.leases.keepAlive(id).then(
        (left) => left ?? (this.#ids.delete(id) && this.#lost.add(id)),
        // Ignore errors, because the next renewal follows soon.
        () => undefined,
      );
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}
