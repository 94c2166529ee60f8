import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import { StoreError } from '../base/errors.ts';

/**
 * Checks that a certificate can name a host.
 *
 * @throws StoreError CONFIG_INVALID if it is neither a host name nor an IP address
 */
export function checkHostName(host: string): void {
  if (isIP(host) !== 0) return;
  const name = domainToASCII(host);
  if (name === '' || isIP(name) !== 0 || /[\s/:@?#\\]/.test(host))
    throw new StoreError(
      'CONFIG_INVALID',
      `${JSON.stringify(host)} is neither a host name nor an IP address`,
    );
}
