/** The gateways' secrets are keys, but they are outside every range that does not start among them. */

import { GATEWAY_SECRETS } from '../../../../lib/base/gateway-store-keys.ts';

/** The keys from `from` (inclusive) to `to` (exclusive; unbounded if undefined). */
export type KeyBounds = readonly [from: string, to: string | undefined];

/** The first key after the secrets. */
const SECRETS_END = `${GATEWAY_SECRETS.slice(0, -1)}0`;

export function isGatewaySecret(key: string): boolean {
  return key.startsWith(GATEWAY_SECRETS);
}

/**
 * Returns the parts of a range that a request covers, in key order.
 *
 * @param start - where the request's range starts, if `bounds` is only a part of that range
 */
export function coveredParts(bounds: KeyBounds, start: string = bounds[0]): readonly KeyBounds[] {
  const [from, to] = bounds;
  if (from >= SECRETS_END || (to !== undefined && to <= GATEWAY_SECRETS) || isGatewaySecret(start))
    return [bounds];
  const before: readonly KeyBounds[] = from < GATEWAY_SECRETS ? [[from, GATEWAY_SECRETS]] : [];
  return to === undefined || to > SECRETS_END ? [...before, [SECRETS_END, to]] : before;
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
