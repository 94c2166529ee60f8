import type { ServiceInstance } from '../../../../src/core/machine/features/registry/registry-types.ts';
import { formatHostPort } from '../../../../src/lib/text/format-host-port.ts';
import { badUsage } from '../../../output/failure.ts';

/** Formats the address of an instance as `host:port`, with an IPv6 address in brackets. */
export function addressOf({ address, port }: Pick<ServiceInstance, 'address' | 'port'>): string {
  return formatHostPort(address, port);
}

/** Splits `host:port` into its parts. Throws CommandFailure BAD_USAGE for any other text. */
export function splitAddress(text: string): Pick<ServiceInstance, 'address' | 'port'> {
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/.exec(text);
  if (match === null) throw badUsage(`an address must be host:port, not ${JSON.stringify(text)}`);
  return { address: match[1] ?? match[2] ?? '', port: Number(match[3]) };
}
