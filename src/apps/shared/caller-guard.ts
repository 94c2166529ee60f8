import type { Socket } from 'node:net';
import { followAccessChanges } from '../../client/auth/follow-access-changes.ts';
import type { Client } from '../../client/client.ts';
import { UNTRUSTED_CALLER } from '../../lib/base/error-reason.ts';
import type { StoreError } from '../../lib/base/errors.ts';
import { type CallerOrigin, isTrustedCaller } from '../../lib/process/is-trusted-caller.ts';
import { waitAtMost } from '../../lib/process/retry.ts';
import { certificatePresentedBy } from '../../lib/tls/tls-port.ts';

export interface TrustedNetworkOptions {
  /** Whether the server serves callers on other hosts without a certificate while authentication is off. */
  readonly trustedNetwork?: boolean | undefined;
}

/** Why a caller is not served. */
export interface CallerRefusal {
  /** 503 while the server does not know whether authentication is on. */
  readonly status: 403 | 503;
  readonly message: string;
}

/** Time in ms for which a starting server waits to learn whether authentication is on. */
const FIRST_POLL_MS = 1_000;

/**
 * Keeps a server from publishing a cluster without authentication: the nodes cannot do that, since the server's
 * connections to them are local or have a certificate.
 */
export class CallerGuard {
  readonly #trustedNetwork: boolean | undefined;
  readonly #closed = new AbortController();
  /** Connections that are served only because authentication is on. */
  readonly #admitted = new Set<Socket>();
  #isEnforced: boolean | undefined;

  constructor({ trustedNetwork }: TrustedNetworkOptions) {
    this.#trustedNetwork = trustedNetwork;
  }

  /** Whether authentication is on; undefined if unknown. During an outage, this is the last known mode. */
  get isEnforced(): boolean | undefined {
    return this.#isEnforced;
  }

  /** Follows the cluster's mode until `close`. Resolves once the mode is known, or after `FIRST_POLL_MS`. */
  async follow(client: Client): Promise<void> {
    const polled = new Promise<void>((resolve) => {
      const update = (isEnforced: boolean | undefined): void => resolve(this.update({ isEnforced }));
      void followAccessChanges(client, this.#closed.signal, {
        onState: ({ isEnforced }) => update(isEnforced),
        onDenied: (error) => update(isEnforcedByDenial(error)),
      });
    });
    await waitAtMost(polled, FIRST_POLL_MS);
  }

  /** Takes the mode from a server that follows it itself. */
  update({ isEnforced }: { readonly isEnforced: boolean | undefined }): void {
    this.#isEnforced = isEnforced;
    if (isEnforced !== true) for (const socket of this.#admitted) socket.destroy();
  }

  /** For a server that starts during an outage: uses the mode that it has saved, until the cluster responds. */
  assume({ isEnforced }: { readonly isEnforced: boolean }): void {
    this.#isEnforced ??= isEnforced;
  }

  /** Returns why a request is not served; undefined if it is. The connection is closed if that changes. */
  admit(request: CallerOrigin & { readonly socket: Socket }): CallerRefusal | undefined {
    const { socket } = request;
    if (this.#isTrusted(request, socket)) return undefined;
    const refusal = refusalOfUntrusted(this.#isEnforced);
    if (refusal === undefined && !socket.destroyed && !this.#admitted.has(socket)) {
      this.#admitted.add(socket);
      socket.once('close', () => this.#admitted.delete(socket));
    }
    return refusal;
  }

  /** Whether a message that is responded to at once, such as a DNS query, is served. */
  serves(socket: CallerOrigin['socket']): boolean {
    return this.#isEnforced === true || this.#isTrusted({ socket, headers: {} }, undefined);
  }

  close(): void {
    this.#closed.abort();
  }

  #isTrusted(origin: CallerOrigin, socket: Socket | undefined): boolean {
    const presented = socket && certificatePresentedBy(socket);
    const hasCertificate = presented !== undefined && presented.problem === undefined;
    return isTrustedCaller(origin, { trustedNetwork: this.#trustedNetwork, hasCertificate });
  }
}

/** Returns the response to a caller that `isTrustedCaller` does not accept; undefined if its roles decide. */
function refusalOfUntrusted(isEnforced: boolean | undefined): CallerRefusal | undefined {
  if (isEnforced === true) return undefined;
  if (isEnforced === undefined)
    return { status: 503, message: 'this server cannot learn from the cluster whether authentication is on' };
  return {
    status: 403,
    message: `${UNTRUSTED_CALLER} is not served: run \`npx kvorum auth enable\`, or start this server with --trusted-network`,
  };
}

/** Returns whether authentication is on, as far as a node's refusal shows. An invalid token is refused in every mode. */
export function isEnforcedByDenial({ reason }: StoreError): boolean | undefined {
  if (reason === 'untrusted-caller') return false;
  return reason === 'unauthenticated' || reason === 'no-role' ? true : undefined;
}
