import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import type {
  KvQueryResult,
  KvCommand,
  KvLife,
  KvQuery,
  KvResult,
} from '../../../core/machine/store/keys/kv-types.ts';
import type { LeaseCommand, LeaseResult } from '../../../core/machine/store/keys/lease-requests.ts';
import type { CallRecord } from '../calls.ts';
import type { CommittedHistory } from '../monitors/reference.ts';
import { claim } from '../violation.ts';
import { claimResult } from './claim-result.ts';
import { CompletedQueries, type CompletedQuery } from './completed-queries.ts';

/** Prefix of the keys that `LeaseWorkload` uses. Other workloads do not touch these keys. */
export const LEASED_KEYS = 'ttl/';

const NAME = 'lease model';
/** Minimum duration in ms of the idle phase at the end of every run, even as measured by the slowest clock. */
const QUIET_MS = 1000;

interface Expiry {
  readonly ttlMs: number;
  readonly endMs: number;
}

/** A key's TTL or its lease id; undefined for a key that never expires. */
type Lifetime = Expiry | string | undefined;

interface Model {
  readonly leases: Map<string, Expiry>;
  readonly keys: Map<string, Lifetime>;
}

/**
 * Checks the expiry of leases and keys against an independent model of the committed log:
 * - Nothing expires before its deadline in log time, and everything expires with the first entry after its deadline.
 * - All keys of a lease expire in one revision.
 * - A renewed lease stays alive. An expired lease is never renewed, and accepts no keys.
 *
 * @throws Violation
 */
export function checkLeaseHistory(calls: readonly CallRecord[], reference: CommittedHistory): void {
  const model: Model = { leases: new Map(), keys: new Map() };
  const reads = new CompletedQueries<KvQuery, KvQueryResult>(calls, 'kv');
  for (const entry of reference.entries.values()) {
    const { index, logged, outcome, effective } = entry;
    for (const read of reads.before(index)) checkRead(model, read);
    const events = reference.eventsOf(index);
    const { timeMs } = logged;
    const expired = [expireDue(model, timeMs)];
    if (effective && outcome.kind === 'applied') {
      const { machine, body } = logged;
      let expected: string | undefined;
      if (machine === 'kvorum-lease') {
        const command = body as LeaseCommand;
        if (command.kind === 'revoke') expired.push(keysOf(model, command.id));
        expected = applyLease(model, command, timeMs);
      } else if (machine === 'kv') expected = applyKv(model, body as KvCommand, timeMs);
      const actual =
        expected === undefined ? undefined : formatResult(outcome.result as LeaseResult | KvResult);
      claimResult(NAME, entry, actual, expected);
    }
    checkExpired(index, expired, events);
  }
  for (const read of reads.before(Infinity)) checkRead(model, read);
  checkNoneLeft(model);
}

/** Expires the leases and keys that are due, and returns the expired keys. */
function expireDue(model: Model, timeMs: number): readonly string[] {
  const over = [...model.leases].filter(([, { endMs }]) => endMs <= timeMs).map(([id]) => id);
  const keys = [...model.keys].filter(([, expiry]) =>
    typeof expiry === 'string' ? over.includes(expiry) : expiry !== undefined && expiry.endMs <= timeMs,
  );
  for (const id of over) model.leases.delete(id);
  for (const [key] of keys) model.keys.delete(key);
  return keys.map(([key]) => key);
}

function keysOf({ keys }: Model, id: string): readonly string[] {
  return [...keys].filter(([, expiry]) => expiry === id).map(([key]) => key);
}

/** Applies a command to the model, and returns the expected result as text. */
function applyLease(model: Model, command: LeaseCommand, timeMs: number): string {
  const { leases, keys } = model;
  if (command.kind === 'grant') {
    const { ttlMs, id = command.drawnId ?? '' } = command;
    if (leases.has(id)) return 'refused lease-exists';
    leases.set(id, { ttlMs, endMs: timeMs + ttlMs });
    return `granted ${JSON.stringify(id)} ${ttlMs}`;
  }
  if (command.kind === 'keep-alive') {
    const ttlsMs = command.ids.map((id) => {
      const { ttlMs = 0 } = leases.get(id) ?? {};
      if (ttlMs > 0) leases.set(id, { ttlMs, endMs: timeMs + ttlMs });
      return ttlMs;
    });
    return `kept-alive ${ttlsMs.join()}`;
  }
  const lease = leases.get(command.id);
  if (command.kind === 'time-to-live')
    return lease === undefined ? 'no lease' : `lease ${lease.ttlMs} ${lease.endMs - timeMs}`;
  const held = keysOf(model, command.id);
  for (const key of held) keys.delete(key);
  leases.delete(command.id);
  return `revoked ${lease !== undefined} ${held.length}`;
}

/** Like `applyLease`, for commands on `LEASED_KEYS`. Returns undefined for commands on other keys. */
function applyKv({ leases, keys }: Model, command: KvCommand, timeMs: number): string | undefined {
  if (!('key' in command) || !command.key.startsWith(LEASED_KEYS)) return undefined;
  const { key } = command;
  const before = keys.get(key);
  if (command.kind === 'touch') {
    if (!keys.has(key)) return 'touch false';
    const { ttlMs } = command;
    const expiry = ttlMs === undefined ? before : { ttlMs, endMs: timeMs + ttlMs };
    keys.set(key, expiry);
    const deadline = typeof expiry === 'string' ? leases.get(expiry) : expiry;
    const left = deadline === undefined ? '' : ` ${deadline.endMs - timeMs}`;
    return `touch true${left}`;
  }
  claim(command.kind === 'put', NAME, () => `the workload does not send ${command.kind}`);
  const { ttlMs, lease, keepTtl } = command;
  if (lease !== undefined && !leases.has(lease)) return 'refused lease-gone';
  const own = ttlMs === undefined ? undefined : { ttlMs, endMs: timeMs + ttlMs };
  keys.set(key, lease ?? own ?? (keepTtl === true ? before : undefined));
  return 'put';
}

function formatResult(result: LeaseResult | KvResult): string {
  switch (result.kind) {
    case 'refused':
      return `refused ${result.reason}`;
    case 'granted':
      return `granted ${JSON.stringify(result.id)} ${result.ttlMs}`;
    case 'kept-alive':
      return `kept-alive ${result.ttlsMs.join()}`;
    case 'revoked':
      return `revoked ${result.existed} ${result.keys}`;
    case 'time-to-live':
      return result.exists ? `lease ${result.ttlMs} ${result.leftMs}` : 'no lease';
    case 'touch':
      return `touch ${result.exists}${result.leftMs === undefined ? '' : ` ${result.leftMs}`}`;
    default:
      return result.kind;
  }
}

/**
 * Checks that exactly the expected keys expired in a log entry.
 *
 * @param expired - groups of keys; each group must expire together, in one revision
 */
function checkExpired(
  index: number,
  expired: readonly (readonly string[])[],
  events: readonly StoreEvent[],
): void {
  const revisions = new Map<number, string[]>();
  for (const { machine, key, value, revision } of events) {
    if (machine !== 'kv' || !key.startsWith(LEASED_KEYS) || !('expired' in (value as object))) continue;
    revisions.set(revision, [...(revisions.get(revision) ?? []), key]);
  }
  const actual = [...revisions.values()].map((keys) => keys.sort().join()).join('; ');
  const expected = expired.flatMap((keys) => (keys.length === 0 ? [] : [[...keys].sort().join()])).join('; ');
  claim(actual === expected, NAME, () => `entry ${index} ended [${actual}] instead of [${expected}]`);
}

function checkRead({ keys }: Model, { index, query, result }: CompletedQuery<KvQuery, KvQueryResult>): void {
  if (query.kind !== 'get' || result.kind !== 'get' || !query.key.startsWith(LEASED_KEYS)) return;
  const { key } = query;
  const expiry = keys.get(key);
  const stored: KvLife | undefined = typeof expiry === 'object' ? expiry.endMs : expiry;
  const expected = keys.has(key) ? `a key with ${JSON.stringify(stored)}` : 'no key';
  const actual = result.entry === undefined ? 'no key' : `a key with ${JSON.stringify(result.entry.life)}`;
  claim(
    actual === expected,
    NAME,
    () => `a read of ${key} at index ${index} found ${actual}, not ${expected}`,
  );
}

/** Checks that nothing with a short TTL outlives the idle phase at the end of the run, in which no client makes calls. */
function checkNoneLeft({ leases, keys }: Model): void {
  for (const [name, expiry] of [...leases, ...keys]) {
    const isLate = typeof expiry === 'object' && expiry.ttlMs <= QUIET_MS;
    claim(!isLate, NAME, () => `${JSON.stringify(name)} did not expire`);
  }
}
