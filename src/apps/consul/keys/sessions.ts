import { randomUUID } from 'node:crypto';
import type { Client } from '../../../client/client.ts';
import { fromLeaseId } from '../../../client/lease/lease-id.ts';
import type { Transaction } from '../../../client/txn/transact.ts';
import type { LeaseResult } from '../../../core/machine/store/keys/lease-requests.ts';
import { ConsulError } from '../http/consul-error.ts';
import { sessionKey } from './internal-keys.ts';

/** A Consul session: a cluster lease plus metadata. */
export interface Session {
  readonly id: string;
  readonly name: string;
  readonly node: string;
  /** Id of the lease, as a string. */
  readonly lease: string;
  /** Time to live in ms; 0 if the session lives as long as its agent. */
  readonly ttlMs: number;
  /** Time to live as the caller wrote it, such as `30s`. */
  readonly ttl: string;
  readonly lockDelayMs: number;
  readonly behavior: 'release' | 'delete';
  readonly checks: readonly string[];
}

export type StoredSession = Session & { readonly createRevision: number; readonly modRevision: number };

/** Lease TTL in ms for sessions without a TTL of their own. Their agent renews the lease for as long as it runs. */
const AGENT_TTL_MS = 15_000;
/**
 * A session expires after this factor × its TTL, as in Consul. Patroni relies on this, and requests half the TTL it needs.
 */
const TTL_MULTIPLIER = 2;

/** Reads a session within a transaction; undefined if it has been invalidated. */
export async function readSession(tx: Pick<Transaction, 'get'>, id: string): Promise<Session | undefined> {
  const found = await tx.get(sessionKey(id));
  return found === undefined ? undefined : (JSON.parse(found.text()) as Session);
}

/** Creates, reads and destroys Consul sessions. Also supervises this agent's sessions that have checks or no TTL. */
export class Sessions {
  readonly #client: Client;
  readonly #isFailing: (check: string) => boolean;
  /** Sessions that this agent renews, or whose checks it monitors, by id. */
  readonly #local = new Map<string, Session>();
  readonly #timer: NodeJS.Timeout;

  /** @param isFailing - returns whether a check of this agent is critical or missing */
  constructor(client: Client, isFailing: (check: string) => boolean) {
    this.#client = client;
    this.#isFailing = isFailing;
    this.#timer = setInterval(() => {
      for (const session of this.#local.values()) void this.#supervise(session).catch(() => undefined);
    }, AGENT_TTL_MS / 5);
    this.#timer.unref();
  }

  /** Resumes monitoring of the sessions that this host created before a restart. */
  async resume(node: string): Promise<void> {
    for (const session of await this.list()) if (session.node === node) this.#local.set(session.id, session);
  }

  async create(wanted: Omit<Session, 'id' | 'lease'>): Promise<string> {
    const ttlMs = wanted.ttlMs === 0 ? AGENT_TTL_MS : wanted.ttlMs * TTL_MULTIPLIER;
    // Send the raw command: `leases.grant` would keep renewing the lease after the caller has died.
    const granted = (await this.#client.machine('kvorum-lease').command({ kind: 'grant', ttlMs })) as {
      readonly result: LeaseResult;
    };
    if (granted.result.kind !== 'granted')
      throw new ConsulError(500, 'the cluster has reached its session limit');
    const lease = fromLeaseId(granted.result.id);
    const session: Session = { ...wanted, id: randomUUID(), lease: String(lease) };
    await this.#client.kv.put(sessionKey(session.id), JSON.stringify(session), { lease });
    if (wanted.ttlMs === 0 || wanted.checks.length > 0) this.#local.set(session.id, session);
    return session.id;
  }

  async read(id: string): Promise<StoredSession | undefined> {
    const found = await this.#client.kv.get(sessionKey(id));
    if (found === undefined) return undefined;
    const { createRevision, modRevision } = found;
    return { ...(JSON.parse(found.text()) as Session), createRevision, modRevision };
  }

  async list(): Promise<readonly StoredSession[]> {
    const found: StoredSession[] = [];
    for await (const entry of this.#client.kv.scan({ prefix: sessionKey('') })) {
      const { createRevision, modRevision } = entry;
      found.push({ ...(JSON.parse(entry.text()) as Session), createRevision, modRevision });
    }
    return found;
  }

  /** Returns undefined if the session has been invalidated. */
  async renew(id: string): Promise<StoredSession | undefined> {
    const session = await this.read(id);
    if (session === undefined) return undefined;
    const left = await this.#client.leases.keepAlive(BigInt(session.lease));
    return left === undefined ? undefined : session;
  }

  async destroy(id: string): Promise<void> {
    const session = await this.read(id);
    this.#local.delete(id);
    if (session !== undefined) await this.#client.leases.revoke(BigInt(session.lease));
  }

  /** Renews a session without a TTL, and destroys a session whose check has failed. */
  async #supervise({ id, ttlMs, lease, checks }: Session): Promise<void> {
    if (checks.some(this.#isFailing)) return this.destroy(id);
    const left = ttlMs === 0 ? await this.#client.leases.keepAlive(BigInt(lease)) : ttlMs;
    if (left === undefined) this.#local.delete(id);
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
