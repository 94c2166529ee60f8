import type { KvEvent } from '../../src/client/kv/key-value.ts';
import { type JsonBytes, toJsonBytes } from '../output/output.ts';
import type { Mask } from './mask-secrets.ts';

interface EventJson {
  readonly kind: KvEvent['kind'];
  readonly key: JsonBytes;
  readonly revision: number;
  readonly version: number;
  /** Whether the key expired. */
  readonly expired?: true;
  /** Omitted for a deletion. */
  readonly value?: JsonBytes;
  /** Value before the change, if the watch requested it and the key existed. */
  readonly previous?: JsonBytes;
}

/** Converts a key change to its JSON output. The fields are stable across releases. */
export function eventJson(event: KvEvent, mask: Mask): EventJson {
  const { kind, keyBytes, revision, version, entry, expired, previous } = event;
  return {
    kind,
    key: toJsonBytes(keyBytes),
    revision,
    version,
    ...(expired && { expired }),
    ...(entry !== undefined && { value: toJsonBytes(mask(entry)) }),
    ...(previous !== undefined && { previous: toJsonBytes(mask(previous)) }),
  };
}
