import { isDeepStrictEqual } from 'node:util';
import type { Fence, KvCommand } from '../../core/machine/store/keys/kv-types.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import type { Bytes } from '../bytes.ts';
import { fencedRequest } from './fenced-request.ts';

export type KeyWrite = KvCommand & { readonly kind: 'put' | 'delete' };

/** The writes of one key in a transaction, merged into one, since a transaction changes a key only once. */
export interface BufferedWrite {
  /** The operation to send. */
  readonly request: object;
  /** Value of the key afterwards; undefined after a deletion. */
  readonly after: Bytes | undefined;
  /** The last write, with the expiry that it keeps from earlier ones. */
  readonly command: KeyWrite;
  /** The distinct fences of all writes. */
  readonly fences: readonly Fence[];
}

/** Returns a write with the value, expiry and fences of `earlier` and `later` in sequence. */
export function bufferWrite(
  earlier: BufferedWrite | undefined,
  later: KeyWrite,
  after: Bytes | undefined,
): BufferedWrite {
  const { fence } = later;
  const known = earlier?.fences ?? [];
  const isNew = fence !== undefined && !known.some((each) => isDeepStrictEqual(each, fence));
  const fences = isNew ? [...known, fence] : known;
  const command = earlier === undefined ? later : withKeptExpiry(earlier.command, later);
  const hasAllFences = fences.length === (fence === undefined ? 0 : 1);
  return {
    request: hasAllFences ? command : fencedRequest(command, fences, later.key),
    after,
    command,
    fences,
  };
}

function withKeptExpiry(earlier: KeyWrite, later: KeyWrite): KeyWrite {
  if (later.kind === 'delete' || later.keepTtl !== true) return later;
  // The cluster refuses this combination, and the merge must not hide that.
  if (later.ttlMs !== undefined || later.lease !== undefined) return later;
  const { keepTtl: _, ...put } = later;
  const { ttlMs, lease, keepTtl } = earlier.kind === 'put' ? earlier : {};
  return { ...put, ...withoutUndefined({ ttlMs, lease, keepTtl }) };
}
