import type { Socket } from 'node:net';
import { PAGE_MAX, USER_NAME_LENGTH_MAX } from '../../core/machine/store/auth/auth-limits.ts';
import { AUTH_REQUESTS } from '../../core/machine/store/auth/auth-requests.ts';
import type { CertificateClaims, CertificateStatus } from '../../core/machine/store/auth/auth-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { clearInterval, setInterval } from '../../lib/process/node-globals.ts';
import type { PresentedCertificate } from '../../lib/tls/presented-certificate.ts';
import type { Client } from '../client.ts';
import { expectKind } from '../machine-client.ts';
import type { ReadOptions } from '../options.ts';

/** Interval in ms between checks of the open connections. */
const CHECK_INTERVAL_MS = 500;
const QUERY_TIMEOUT_MS = 1_000;
/** Maximum number of certificates without a connection whose status is remembered, for use during a store outage. */
const REMEMBERED_MAX = 1_000;

/** A certificate, and the connections on which it was presented. */
interface TrackedCertificate {
  readonly claims: CertificateClaims;
  readonly connections: Map<Socket, PresentedCertificate>;
  status: CertificateStatus | undefined;
}

export interface RevocationOptions {
  /** Whether a common name that is not mapped to a user counts as a user name, as in etcd. */
  readonly usesCommonNames?: boolean;
}

/**
 * Certificate revocation for servers other than nodes. Asks the cluster about each client certificate when a connection
 * opens and while it stays open, and closes the connections whose certificate is revoked, has expired or has lost its
 * CA. While the cluster is unavailable, the last known status applies.
 */
export class CertificateRevocations {
  readonly #client: Client;
  readonly #usesCommonNames: boolean;
  readonly #certificates = new Map<string, TrackedCertificate>();
  readonly #bySocket = new WeakMap<Socket, TrackedCertificate>();
  /** Connections whose first check is over, so that the server may have accepted requests on them. */
  readonly #admitted = new WeakSet<Socket>();
  #timer: NodeJS.Timeout | undefined;
  /** The check that ends last. */
  #lastCheck: Promise<void> = Promise.resolve();
  /** The check that has not started yet. All connections that open meanwhile share it. */
  #nextCheck: Promise<void> | undefined;
  #isStoreAvailable = true;
  #isClosed = false;

  constructor(client: Client, { usesCommonNames = false }: RevocationOptions = {}) {
    this.#client = client;
    this.#usesCommonNames = usesCommonNames;
  }

  /** Tracks a connection until it closes. Resolves when its certificate has been checked, if possible. Never rejects. */
  readonly track = async (socket: Socket, shown: PresentedCertificate): Promise<void> => {
    if (this.#isClosed || socket.destroyed) return;
    const claims = this.#claimsOf(shown);
    const key = `${Buffer.from(claims.subjectHash).toString('hex')} ${claims.madeMs} ${claims.user ?? ''}`;
    const tracked = this.#certificates.get(key) ?? { claims, connections: new Map(), status: undefined };
    this.#certificates.set(key, tracked);
    this.#bySocket.set(socket, tracked);
    tracked.connections.set(socket, shown);
    socket.once('close', () => tracked.connections.delete(socket));
    this.#timer ??= setInterval(() => void this.#scheduleCheck(), CHECK_INTERVAL_MS).unref();
    shown.isRevoked = tracked.status?.isRevoked ?? false;
    if (this.#isStoreAvailable) await this.#scheduleCheck();
    this.#admitted.add(socket);
  };

  /** Returns the status of a connection's certificate; undefined until the cluster has reported it. */
  statusOf(socket: Socket): CertificateStatus | undefined {
    return this.#bySocket.get(socket)?.status;
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
  }

  #claimsOf(shown: PresentedCertificate): CertificateClaims {
    const { identity, subjectHash, madeMs } = shown;
    const user = identity?.kind === 'user' ? identity.name : undefined;
    const commonName = this.#usesCommonNames && identity === undefined ? shown.commonName : undefined;
    return {
      ...(isPossibleName(user) && { user }),
      ...(isPossibleName(commonName) && { commonName }),
      subjectHash,
      madeMs: madeMs > 0 ? madeMs : 0,
    };
  }

  #scheduleCheck(): Promise<void> {
    this.#nextCheck ??= this.#lastCheck.then(() => {
      this.#nextCheck = undefined;
      return this.#check();
    });
    this.#lastCheck = this.#nextCheck;
    return this.#nextCheck;
  }

  async #check(): Promise<void> {
    const all = [...this.#certificates];
    const unused = all.filter(([, { connections }]) => connections.size === 0);
    for (const [key] of unused.slice(0, -REMEMBERED_MAX)) this.#certificates.delete(key);
    const used = all.flatMap(([, tracked]) => (tracked.connections.size > 0 ? tracked : []));
    // During an outage, keep asking even without connections, since new ones are not checked until it has ended.
    const pages = Math.ceil(used.length / PAGE_MAX) || Number(!this.#isStoreAvailable);
    for (let at = 0; at < pages && !this.#isClosed; at++) {
      const page = used.slice(at * PAGE_MAX, (at + 1) * PAGE_MAX);
      const statuses = await this.#readStatuses(page.map(({ claims }) => claims));
      this.#isStoreAvailable = statuses !== undefined;
      for (const [index, tracked] of page.entries()) this.#apply(tracked, statuses?.[index]);
    }
  }

  #apply(tracked: TrackedCertificate, status: CertificateStatus | undefined): void {
    // A stale read must not undo a revocation.
    if (status !== undefined && !(tracked.status?.isRevoked === true && tracked.status.user === status.user))
      tracked.status = status;
    for (const [socket, shown] of tracked.connections) {
      const wasRevoked = shown.isRevoked;
      shown.isRevoked = tracked.status?.isRevoked ?? false;
      // A connection that opened with a revoked certificate is left to the server, which can respond with the reason.
      if (shown.problem !== undefined && !wasRevoked && this.#admitted.has(socket)) socket.destroy();
    }
  }

  /** Returns undefined if the cluster is unavailable. */
  async #readStatuses(
    certificates: readonly CertificateClaims[],
  ): Promise<readonly CertificateStatus[] | undefined> {
    // Without a quorum, nothing can be revoked, so a stale read is enough.
    for (const consistency of ['linearizable', 'stale'] as const) {
      const options: ReadOptions = { consistency, timeoutMs: QUERY_TIMEOUT_MS };
      try {
        const machine = this.#client.machine(AUTH_REQUESTS);
        const { result } = await machine.query({ kind: 'certificates', certificates }, options);
        return expectKind(result, 'certificates').statuses;
      } catch (error) {
        if (error instanceof StoreError && error.code === 'VERSION_UNSUPPORTED')
          return certificates.map(statusBeforeUpgrade);
      }
    }
    return undefined;
  }
}

function isPossibleName(name: string | undefined): name is string {
  return name !== undefined && name !== '' && name.length <= USER_NAME_LENGTH_MAX;
}

/** Nodes of earlier releases do not report revocations, so certificates stay valid until the upgrade is complete. */
function statusBeforeUpgrade({ user, commonName }: CertificateClaims): CertificateStatus {
  const name = user ?? commonName;
  return { ...(name !== undefined && { user: name }), isRevoked: false };
}
