import { InvalidArgumentError, Option } from 'commander';
import { readYesNo } from '../../src/lib/text/read-yes-no.ts';

/** The flag of `trustedNetworkOption`. */
export interface TrustedNetworkFlags {
  readonly trustedNetwork?: boolean | undefined;
}

/** Creates `--trusted-network`, which all servers read from one variable. */
export function trustedNetworkOption(
  summary = 'serve callers on other hosts without credentials while authentication is off',
): Option {
  return new Option('--trusted-network [boolean]', summary)
    .env('KVORUM_TRUSTED_NETWORK')
    .argParser(parseBoolean);
}

function parseBoolean(text: string): boolean {
  const value = readYesNo(text);
  if (value === undefined) throw new InvalidArgumentError('It must be true or false.');
  return value;
}
