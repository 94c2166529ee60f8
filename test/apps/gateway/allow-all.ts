import type { Guard } from '../../../src/apps/gateway/guard.ts';

/** The guard of a gateway whose test does not concern access. */
export const ALLOW_ALL: Guard = { admit: () => Promise.resolve({ kind: 'admitted', headers: {} }) };
