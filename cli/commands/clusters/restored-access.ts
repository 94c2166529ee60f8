import type { AuthMode } from '../../../src/core/machine/store/auth/auth-types.ts';

/**
 * Describes who has access to a cluster that starts from older data.
 *
 * @param modes - the stored mode, and then those that later log entries request
 */
export function describeRestoredAccess(...modes: readonly AuthMode[]): readonly string[] {
  const caveat =
    new Set(modes).size > 1 ? ', unless its last change was refused (see `npx kvorum auth status`)' : '';
  return [
    modes.at(-1) === 'on'
      ? `Authentication is on${caveat}.`
      : `Authentication is off${caveat}: any client has full access until \`npx kvorum auth enable\`.`,
    "Later revocations are undone: of users, roles, passwords, tokens and certificates, of the gateway's API keys and",
    "policies, and of the shop's users, roles, passwords and sessions.",
  ];
}
