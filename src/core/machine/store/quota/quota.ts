import { present, unreachable } from '../../../../lib/base/assert.ts';
import { textKey } from '../../../../lib/base/binary-string.ts';
import { withoutUndefined } from '../../../../lib/base/without-undefined.ts';
import { prefixEnd, type ReadRecords, type Records } from '../../../records/records.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import { AppliedAt } from '../../framework/applied-at.ts';
import { defineBuiltInMachine, type MachineOf } from '../../framework/built-in-machine.ts';
import type { Applied, At, MachineEvent } from '../../framework/machine.ts';
import { getRole, getUser } from '../auth/auth-records.ts';
import { AUTH } from '../auth/auth-requests.ts';
import { ANONYMOUS } from '../auth/auth-types.ts';
import { keyQuotas, readLimits, readQuotas, readUse } from './quota-records.ts';
import {
  COUNTED_KEY_BYTES_MAX,
  COUNTED_KEYS_MAX,
  type KeyLimits,
  QUOTA_REQUESTS,
  QUOTA_USAGE,
  type QuotaCommand,
  type QuotaQueryResult,
  type QuotaRefusal,
  type QuotaResult,
  QUOTAS,
  QUOTAS_MAX,
  REQUEST_QUOTAS_MAX,
  type RequestsOf,
} from './quota-requests.ts';

/**
 * The state machine `kvorum-quota`: storage quotas for key prefixes, and request rate limits for users and roles.
 *
 * Each change emits a `limited` or `freed` event, whose key is the key of the record.
 */
export const quota: MachineOf<typeof QUOTA_REQUESTS> = defineBuiltInMachine(QUOTA_REQUESTS, {
  apply: applyQuota,
  query: (records, _, spaces) => list(records, spaces),
  spacesFor: () => [QUOTAS, QUOTA_USAGE],
  expire,
  nextDeadlineMs: (records) => readQuotas(records).ms,
  // A full store must accept quota commands, since quotas help to keep the store from filling up again.
  mayGrow: () => false,
});

function applyQuota(records: Records, command: QuotaCommand, at: At): Applied<QuotaResult> {
  switch (command.kind) {
    case 'limit-keys':
      return limitKeys(records, command, at);
    case 'free-keys':
      AppliedAt.space(at, QUOTA_USAGE).delete(command.prefix);
      return removeQuota(records, `k${command.prefix}`);
    case 'limit-requests':
      return limitRequests(records, command, at);
    case 'free-requests':
      return removeQuota(records, keyOf(command));
    default:
      return unreachable(command);
  }
}

function limitKeys(
  records: Records,
  { prefix, keysMax, bytesMax }: { readonly prefix: string } & KeyLimits,
  at: At,
): Applied<QuotaResult> {
  const key = `k${prefix}`;
  const before = readLimits(records, prefix);
  if (before === undefined && readQuotas(records).prefixes.length >= QUOTAS_MAX)
    return createRefusal('too-many-quotas');
  const wanted: KeyLimits = withoutUndefined({ keysMax, bytesMax });
  if (before === undefined) AppliedAt.space(at, QUOTA_USAGE).put(prefix, { keys: 0, bytes: 0, next: prefix });
  const isCounted = before === undefined ? countNextBatch(prefix, at) : before.counting !== true;
  records.put(key, isCounted ? wanted : { ...wanted, counting: true });
  return { result: { kind: 'limited' }, events: [limited(key, wanted)] };
}

function limitRequests(
  records: Records,
  { perSecond, ...whose }: RequestsOf & { readonly perSecond: number },
  at: At,
): Applied<QuotaResult> {
  const known = AppliedAt.space(at, AUTH);
  const { of, name } = whose;
  if (of === 'role' && getRole(known, name) === undefined) return createRefusal('unknown-role');
  if (of === 'user' && name !== ANONYMOUS && getUser(known, name) === undefined)
    return createRefusal('unknown-user');
  const key = keyOf(whose);
  if (records.get(key) === undefined && readQuotas(records).requests.length >= REQUEST_QUOTAS_MAX)
    return createRefusal('too-many-quotas');
  records.put(key, perSecond);
  return { result: { kind: 'limited' }, events: [limited(key, { perSecond })] };
}

function removeQuota(records: Records, key: string): Applied<QuotaResult> {
  const existed = records.delete(key);
  return { result: { kind: 'freed', existed }, events: existed ? [{ kind: 'freed', key, value: null }] : [] };
}

function createRefusal(reason: QuotaRefusal): Applied<QuotaResult> {
  return { result: { kind: 'refused', reason }, events: [] };
}

function limited(key: string, value: object): MachineEvent {
  return { kind: 'limited', key, value };
}

function keyOf({ of, name }: RequestsOf): string {
  return `${of === 'user' ? 'u' : 'r'}${textKey(name)}`;
}

/** Continues the initial key count of one new quota. */
function expire(records: Records, at: At): readonly MachineEvent[] {
  const { counting } = readQuotas(records);
  if (counting === undefined || !countNextBatch(counting.prefix, at)) return [];
  const { counting: _, ...limits } = present(readLimits(records, counting.prefix), 'a state has its records');
  records.put(`k${counting.prefix}`, limits);
  return [];
}

/** Counts the next batch of keys with a prefix. Returns whether the count is complete. */
function countNextBatch(prefix: string, at: At): boolean {
  const use = AppliedAt.space(at, QUOTA_USAGE);
  const kv = AppliedAt.space(at, 'kv');
  let { keys, bytes } = readUse(use, prefix);
  const { next = prefix } = readUse(use, prefix);
  let read = 0;
  let readBytes = 0;
  for (const key of kv.keys(next, prefixEnd(prefix))) {
    if (read === COUNTED_KEYS_MAX || readBytes > COUNTED_KEY_BYTES_MAX) {
      use.put(prefix, { keys, bytes, next: key });
      return false;
    }
    read++;
    readBytes += key.length;
    keys++;
    bytes += key.length + valueBytesOf(kv, key);
  }
  use.put(prefix, { keys, bytes });
  return true;
}

/** Returns the size of a key's value without copying the value. */
function valueBytesOf(kv: Records, key: string): number {
  const row = kv.head<readonly [number, number, number, Uint8Array]>(key, 4);
  return present(row, 'a key has a record')[3].length;
}

function list(records: ReadRecords, spaces: ReadSpaces | undefined): QuotaQueryResult {
  const { requests } = readQuotas(records);
  return { kind: 'list', keys: spaces === undefined ? [] : keyQuotas(spaces), requests };
}
