import type { Permission } from '../../../../src/core/machine/framework/requests.ts';

/** Callers without credentials may connect, and read a single key. */
export const GUEST: Readonly<Record<string, readonly Permission[]>> = {
  anonymous: [{ machine: 'kv', may: 'read', from: 'open', to: 'open\0' }],
};
