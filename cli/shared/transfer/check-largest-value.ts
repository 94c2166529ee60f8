import type { Bytes } from '../../../src/client/bytes.ts';
import { ifAllowed } from '../../../src/client/if-allowed.ts';
import { type ErrorCode, StoreError } from '../../../src/lib/base/errors.ts';
import type { CliContext } from '../../connection/data-command.ts';

const TOO_LARGE: readonly ErrorCode[] = ['VALUE_TOO_LARGE', 'FRAME_TOO_LARGE'];

export interface ImportedValue {
  readonly key: Bytes;
  readonly value: Uint8Array;
  /** Where the source has it, such as `line 3`. */
  readonly location: string;
}

/**
 * Checks before any write that the cluster accepts the largest value, since nodes may have their own size limit. The
 * check is a compare-and-swap that expects an impossible version, so it changes nothing. It is skipped if the user may
 * not read that key.
 */
export async function checkLargestValue(
  { client, call }: CliContext,
  values: AsyncIterable<ImportedValue> | Iterable<ImportedValue>,
  advice?: string,
): Promise<void> {
  let largest: ImportedValue | undefined;
  for await (const each of values) if (each.value.length > (largest?.value.length ?? -1)) largest = each;
  if (largest === undefined) return;
  try {
    const never = { version: Number.MAX_SAFE_INTEGER };
    await ifAllowed(client.kv.compareAndSet(largest.key, never, largest.value, call));
  } catch (cause) {
    if (!(cause instanceof StoreError && TOO_LARGE.includes(cause.code))) throw cause;
    const message = `nothing was imported. ${largest.location}: ${cause.message}`;
    throw new StoreError(cause.code, message, { cause, advice: advice ?? cause.advice });
  }
}
