import type { KvEvent } from '../../../../src/client/kv/key-value.ts';
import type { ServiceInstance } from '../../../../src/core/machine/features/registry/registry-types.ts';
import type { Order } from '../../../../src/core/machine/features/shop/shop-types.ts';

export interface Change {
  readonly revision: number;
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: string | undefined;
}

/** What the store holds, with which the applications' observations are compared. */
export interface StoreState {
  /** Every change of a key, including compacted ones. */
  readonly history: readonly Change[];
  readonly orders: readonly Order[];
  readonly instances: readonly ServiceInstance[];
  /** Fencing token of the lock's holder. */
  readonly lockToken: number | undefined;
}

/** Prefix of the few keys that all applications write, read and watch. */
export const SHARED = 'shared/';
export const LEASED = 'leased/';
export const LOCK = 'lock';
export const SERVICE = 'service';
export const SKU = 'mug';

export function toChange(event: KvEvent): Change {
  return { revision: event.revision, key: event.key, value: event.text() };
}

/** Returns the shared keys as they were at a revision. */
export function sharedKeysAt(
  history: readonly Change[],
  atRevision: number = Infinity,
): Record<string, string> {
  const values: Record<string, string> = {};
  for (const { revision, key, value } of history) {
    if (revision > atRevision || !key.startsWith(SHARED)) continue;
    if (value === undefined) delete values[key];
    else values[key] = value;
  }
  return values;
}

/** Returns all numbers that a key has held. */
export function numbersOf(history: readonly Change[], key: string): readonly number[] {
  return history.filter((change) => change.key === key).map(({ value }) => Number(value));
}
