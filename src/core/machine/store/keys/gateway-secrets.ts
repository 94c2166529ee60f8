/** The gateways' secrets are keys, but they are outside every range that does not start among them. */

import { GATEWAY_SECRETS } from '../../../../lib/base/gateway-store-keys.ts';
import { type KeyBounds, partsOutside } from './kv-limits.ts';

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
  return isGatewaySecret(start) ? [bounds] : partsOutside(GATEWAY_SECRETS, SECRETS_END, bounds);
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
