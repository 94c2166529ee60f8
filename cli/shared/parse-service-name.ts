import { InvalidArgumentError } from 'commander';
import { SITE_USER } from '../../cluster/site/host-certificates.ts';
import { ADMIN_USER } from '../../cluster/site/site-authentication.ts';
import { PROGRAM_KINDS } from '../../cluster/supervisor/program-kinds.ts';
import { BUILT_IN_ROLE_NAMES } from '../../src/core/machine/store/auth/auth-requests.ts';

/** Roles, users and processes that a site has besides the user's service. */
const TAKEN_NAMES: readonly string[] = [
  ...BUILT_IN_ROLE_NAMES,
  ...Object.keys(PROGRAM_KINDS),
  SITE_USER,
  ADMIN_USER,
  'anonymous',
];

/** Parses the name of a service, which also names its user, its role and the prefix of its data. */
export function parseServiceName(name: string): string {
  if (!/^[a-z][a-z\d-]{0,62}$/.test(name))
    throw new InvalidArgumentError(
      'It must start with a letter, and have only lower-case letters, digits and dashes.',
    );
  if (TAKEN_NAMES.includes(name) || /^kvorum(-|$)/.test(name))
    throw new InvalidArgumentError('Kvorum uses this name itself; choose another.');
  return name;
}
