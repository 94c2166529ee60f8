import { readFlags } from '../../../src/apps/consul/keys/key-json.ts';
import { toKey } from '../../../src/client/bytes.ts';
import { TTL_MAX_MS } from '../../../src/core/machine/store/keys/kv-limits.ts';
import { isRecord } from '../../../src/lib/base/is-object.ts';
import { withoutUndefined } from '../../../src/lib/base/without-undefined.ts';
import type { JsonBytes } from '../../output/output.ts';

/** One key in an exported file: a line of JSON. */
export interface EntryLine {
  readonly key: JsonBytes;
  readonly value: JsonBytes;
  /** Revision at which the key was created. Keys are imported in this order. */
  readonly created: number;
  /** Remaining TTL of the key in ms, if it has its own TTL. */
  readonly leftMs?: number;
  /** The lease that the key is attached to, in hexadecimal. */
  readonly lease?: string;
  /** TTL of that lease, in ms. */
  readonly leaseTtlMs?: number;
  /** The key's flags and lock in the Consul API. */
  readonly consul?: Readonly<Record<string, unknown>>;
}

const FIELDS: readonly string[] = ['key', 'value', 'created', 'leftMs', 'lease', 'leaseTtlMs', 'consul'];

/**
 * Validates the contents of a line.
 *
 * @throws Error that describes the problem
 */
export function checkEntryLine(line: unknown): EntryLine {
  if (!isRecord(line)) throw new Error('it is not an object with a key and a value');
  const unknown = Object.keys(line).find((name) => !FIELDS.includes(name));
  if (unknown !== undefined)
    throw new Error(`it has a field ${JSON.stringify(unknown)}, which export never writes`);
  const { key, value, created = 0, leftMs, lease, leaseTtlMs, consul } = line;
  if (!isBytes(key) || key === '') throw new Error('its key is neither a string nor { base64 }');
  toKey(fromJsonBytes(key));
  if (!isBytes(value)) throw new Error('its value is neither a string nor { base64 }');
  if (!isCount(created)) throw new Error('`created` is not a revision');
  if (leftMs !== undefined && !isTime(leftMs)) throw new Error('`leftMs` is not a time in ms');
  if (leaseTtlMs !== undefined && !isTime(leaseTtlMs)) throw new Error('`leaseTtlMs` is not a time in ms');
  if (lease !== undefined && !(typeof lease === 'string' && /^[\da-f]{1,16}$/.test(lease)))
    throw new Error('`lease` is not a hexadecimal id');
  if (consul !== undefined && !isConsulMetadata(consul))
    throw new Error('`consul` is not an object with `flags` and `lockIndex`');
  return { key, value, created, ...withoutUndefined({ leftMs, lease, leaseTtlMs, consul }) };
}

/** Converts the JSON representation back to a string or bytes. */
export function fromJsonBytes(bytes: JsonBytes): string | Uint8Array {
  return typeof bytes === 'string' ? bytes : Buffer.from(bytes.base64, 'base64');
}

function isBytes(value: unknown): value is JsonBytes {
  if (typeof value === 'string') return true;
  const { base64 } = (value ?? {}) as { readonly base64?: unknown };
  return typeof base64 === 'string' && Buffer.from(base64, 'base64').toString('base64') === base64;
}

function isConsulMetadata(value: unknown): value is Readonly<Record<string, unknown>> {
  if (!isRecord(value)) return false;
  const { flags, lockIndex } = value;
  return typeof flags === 'string' && readFlags(flags) !== undefined && isCount(lockIndex);
}

function isTime(value: unknown): value is number {
  return isCount(value) && value <= TTL_MAX_MS;
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
