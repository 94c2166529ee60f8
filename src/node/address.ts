import { errorMessage, StoreError } from '../lib/base/errors.ts';
import { readHostPort } from '../lib/text/read-host-port.ts';

export interface Address {
  readonly host: string;
  readonly port: number;
}

/**
 * Parses `host:port`, with an IPv6 address in brackets.
 *
 * @throws StoreError CONFIG_INVALID, naming the setting
 */
export function parseAddress(setting: string, text: string): Address {
  const { host = '', port = Infinity } = readHostPort(text) ?? {};
  if (port > 65_535 || !URL.canParse(`ws://${text}`)) {
    throw new StoreError('CONFIG_INVALID', `${setting}: ${JSON.stringify(text)} is not host:port`);
  }
  return { host, port };
}

/** Whether the text is a `host:port` that `parseAddress` accepts. */
export function isAddress(text: string): boolean {
  return addressError(text) === undefined;
}

/** Returns why a text is not `host:port`, or `undefined` if it is. */
export function addressError(text: string): string | undefined {
  try {
    parseAddress('address', text);
    return undefined;
  } catch (error) {
    return errorMessage(error);
  }
}
