import type { RoutedRequest } from './gateway-route.ts';
import { normalizeHost, readTarget } from './request-target.ts';

/**
 * Builds a request from a method and an address, as a gateway would see it. If neither the address nor the headers
 * name a host, the request matches only routes without a `host` condition.
 *
 * @returns the request, or a string that explains why it is invalid
 */
export function sampleRequest(
  method: string,
  address: string,
  headers: Readonly<Record<string, string>> = {},
): RoutedRequest | string {
  // Convert the address to one character per UTF-8 byte, which is how the target of a real request is read.
  const target = readTarget(Buffer.from(address).toString('latin1'));
  if (target.kind === 'bad') return target.detail;
  const lower = Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]),
  );
  const host = target.host ?? lower['host'] ?? '';
  return {
    method: method.toUpperCase(),
    host: normalizeHost(host),
    path: target.path,
    query: new URLSearchParams(target.search),
    headers: lower,
  };
}
