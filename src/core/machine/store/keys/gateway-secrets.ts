/**
 * The gateways' secrets are keys, but they are outside every range that does not start among them. For a deletion, so are
 * all of Kvorum's own keys.
 */

import { GATEWAY_SECRETS } from '../../../../lib/base/gateway-store-keys.ts';
import { INTERNAL_KEY_PREFIX } from './kv-limits.ts';

/** The keys from `from` (inclusive) to `to` (exclusive; unbounded if undefined). */
export type KeyBounds = readonly [from: string, to: string | undefined];

/** The first keys after these prefixes, which end with a slash. */
const SECRETS_END = `${GATEWAY_SECRETS.slice(0, -1)}0`;
const INTERNAL_KEYS_END = `${INTERNAL_KEY_PREFIX.slice(0, -1)}0`;

export function isGatewaySecret(key: string): boolean {
  return key.startsWith(GATEWAY_SECRETS);
}

/**
 * Returns the parts of a range that a request covers, in key order.
 *
 * @param start - where the request's range starts, if `bounds` is only a part of that range
 */
export function coveredParts(bounds: KeyBounds, start: string = bounds[0]): readonly KeyBounds[] {
  return isGatewaySecret(start) ? [bounds] : partsOutside(GATEWAY_SECRETS, SECRETS_END, bounds);
}

/** Returns the parts of a range that a deletion may cover, in key order. */
export function deletedParts(bounds: KeyBounds): readonly KeyBounds[] {
  if (bounds[0].startsWith(INTERNAL_KEY_PREFIX)) return [bounds];
  return partsOutside(INTERNAL_KEY_PREFIX, INTERNAL_KEYS_END, bounds);
}

function partsOutside(start: string, end: string, bounds: KeyBounds): readonly KeyBounds[] {
  const [from, to] = bounds;
  if (from >= end || (to !== undefined && to <= start)) return [bounds];
  const before: readonly KeyBounds[] = from < start ? [[from, start]] : [];
  return to === undefined || to > end ? [...before, [end, to]] : before;
}

/** Reads the parts one after the other. */
export function readParts<Item>(
  parts: readonly KeyBounds[],
  read: (from: string, to: string | undefined) => Iterable<Item>,
  { reverse = false }: { readonly reverse?: boolean } = {},
): Iterable<Item> {
  const [only] = parts;
  if (only !== undefined && parts.length === 1) return read(...only);
  return (function* () {
    for (const part of reverse ? parts.toReversed() : parts) yield* read(...part);
  })();
}

/** Counts the keys in the parts. */
export function countParts(
  records: { count(from: string, to: string | undefined): number },
  parts: readonly KeyBounds[],
): number {
  return parts.reduce((sum, part) => sum + records.count(...part), 0);
}
