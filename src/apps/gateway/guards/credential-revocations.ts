import type { Client } from '../../../client/client.ts';
import { isDeniedByNode } from '../../../client/connections/refused-client.ts';
import type { SessionListener } from '../../../client/shop/shop-session-cache.ts';
import type { ShopSession } from '../../../core/machine/features/shop/shop-types.ts';
import type { RevocableCredential, SessionCredential } from './authenticated-caller.ts';

const CHECK_INTERVAL_MS = 1_000;
/**
 * Time in ms for which a revoked session is remembered. A request that was being admitted during the revocation is
 * watched only afterwards, and must still be found.
 */
const REMEMBERED_MS = 60_000;
/** A session that ends within this many ms before its expiry counts as expired, since the clocks may differ. */
const CLOCK_SKEW_MS = 1_000;

interface OpenRequest {
  readonly credential: RevocableCredential;
  readonly onRevoked: () => void;
  isRevoked: boolean;
}

/**
 * Finds the open requests whose API key or session is revoked. It relies on the gateway's existing watches of the
 * configuration and the sessions, and queries the store only if the session watch may have missed events.
 */
export class CredentialRevocations implements SessionListener {
  readonly #client: Client;
  readonly #hasKey: (digest: Buffer) => boolean;
  readonly #requests = new Set<OpenRequest>();
  /** When each session was revoked, by session id, on the clock of `performance.now()`. */
  readonly #revoked = new Map<number, number>();
  readonly #timer = setInterval(() => this.#check(), CHECK_INTERVAL_MS).unref();
  /** When the session watch last may have missed events, on the clock of `performance.now()`. */
  #missedMs = -Infinity;
  #isLookingUp = false;

  constructor(client: Client, hasKey: (digest: Buffer) => boolean) {
    this.#client = client;
    this.#hasKey = hasKey;
  }

  /** See `Admitted.watch`. */
  watch(credential: RevocableCredential, onRevoked: () => void): () => void {
    const request = { credential, onRevoked, isRevoked: false };
    this.#requests.add(request);
    return () => this.#requests.delete(request);
  }

  onEnded({ sessionId, expiresWallMs }: Pick<ShopSession, 'sessionId' | 'expiresWallMs'>): void {
    // Only a session that ends before its expiry was revoked. Expiry alone does not close open requests.
    if (Date.now() + CLOCK_SKEW_MS < expiresWallMs) this.#revoked.set(sessionId, performance.now());
  }

  onMissed(): void {
    this.#missedMs = performance.now();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #check(): void {
    const unverified: SessionCredential[] = [];
    for (const request of this.#requests) {
      const { credential } = request;
      request.isRevoked ||=
        credential.kind === 'key'
          ? !this.#hasKey(credential.digest)
          : this.#revoked.has(credential.sessionId);
      if (request.isRevoked) request.onRevoked();
      else if (credential.kind === 'session' && credential.checkedMs <= this.#missedMs)
        unverified.push(credential);
    }
    const oldestMs = performance.now() - REMEMBERED_MS;
    for (const [id, revokedMs] of this.#revoked) if (revokedMs < oldestMs) this.#revoked.delete(id);
    if (!this.#isLookingUp) void this.#lookUp(unverified);
  }

  /**
   * Looks up sessions whose revocation the watch may have missed. If the store is unavailable, the next check retries
   * the remaining ones. If the nodes deny this gateway access, no session can be verified, so all open requests with a
   * session count as revoked.
   */
  async #lookUp(sessions: readonly SessionCredential[]): Promise<void> {
    this.#isLookingUp = true;
    const startMs = performance.now();
    const exists = new Map<number, boolean>();
    try {
      for (const session of sessions) {
        const { sessionId, token } = session;
        if (!exists.has(sessionId))
          exists.set(sessionId, (await this.#client.shop.users.session(token)) !== undefined);
        if (exists.get(sessionId) === false) this.onEnded(session);
        session.checkedMs = startMs;
      }
    } catch (error) {
      if (isDeniedByNode(error))
        for (const request of this.#requests) request.isRevoked ||= request.credential.kind === 'session';
    }
    this.#isLookingUp = false;
  }
}
