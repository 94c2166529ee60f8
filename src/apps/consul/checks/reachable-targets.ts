import { lookup, type LookupAddress, type LookupOptions } from 'node:dns';
import { BlockList, isIP } from 'node:net';

/** Cloud metadata endpoints, which hand out the host's credentials, and other link-local addresses. */
const BLOCKED_SUBNETS = [
  ['169.254.0.0', 16, 'ipv4'],
  ['fe80::', 10, 'ipv6'],
  ['fd00:ec2::254', 128, 'ipv6'],
  ['100.100.100.200', 32, 'ipv4'],
] as const;

type LookupDone = (
  error: NodeJS.ErrnoException | null,
  address: string | readonly LookupAddress[],
  family?: number,
) => void;

/** Decides which addresses health checks may reach. Callers choose the targets, so some are blocked to prevent SSRF. */
export class ReachableTargets {
  readonly #refused = new BlockList();
  readonly #allowed: ReadonlySet<string>;

  /** @param allowed - blocked addresses that the operator explicitly allows */
  constructor(allowed: readonly string[]) {
    this.#allowed = new Set(allowed);
    for (const [address, bits, family] of BLOCKED_SUBNETS) this.#refused.addSubnet(address, bits, family);
  }

  /** @throws Error if the address is blocked */
  require(address: string): void {
    const family = isIP(address);
    if (family === 0 || this.#allowed.has(address)) return;
    // An IPv4 address may be written in IPv4-mapped IPv6 form. The block list matches that form too.
    if (this.#refused.check(address, family === 6 ? 'ipv6' : 'ipv4'))
      throw new Error(`checks may not reach ${address}: the operator can allow it with --allow-check`);
  }

  /** DNS lookup function for sockets. It fails if the name resolves to a blocked address. */
  readonly lookup = (name: string, options: LookupOptions, done: LookupDone): void => {
    lookup(name, options, (error, addresses, family) => {
      if (error !== null) return done(error, addresses, family);
      try {
        for (const each of typeof addresses === 'string'
          ? [addresses]
          : (addresses as readonly LookupAddress[]))
          this.require(typeof each === 'string' ? each : each.address);
      } catch (refusal) {
        return done(refusal as Error, addresses, family);
      }
      done(null, addresses, family);
    });
  };
}
