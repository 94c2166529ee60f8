import type { IncomingMessage } from 'node:http';
import { type AccessRequest, authMode, missingPermission } from '../../core/machine/root/auth/authorize.ts';
import { KV } from '../../core/machine/store/keys/kv-types.ts';
import type { WhoamiSource } from '../auth/whoami-route.ts';

/** What the caller of a diagnostic route may learn of other users and their data. A prefix can be a secret. */
export interface DataViewer {
  /** Undefined if the node cannot verify the caller now. */
  readonly user: string | undefined;
  /** Whether it may see other users, their clients, the first level of keys, and the names of collections and queues. */
  readonly mayAudit: boolean;
  /** Whether it may read all keys with a prefix. */
  mayRead(keyPrefix: string): boolean;
}

const UNVERIFIED: DataViewer = { user: undefined, mayAudit: false, mayRead: () => false };

/**
 * Identifies the sender of a request. A node serves its status and metrics by outdated permissions too. A name needs the
 * current ones, which `admit` requires.
 */
export async function identifyViewer(
  request: IncomingMessage,
  { admit, records }: WhoamiSource,
): Promise<DataViewer> {
  const authentication = await admit(request);
  if ('refusal' in authentication) return UNVERIFIED;
  const { user } = authentication.principal;
  const may = (access: AccessRequest): boolean => {
    const tree = records();
    return (
      tree !== undefined && (authMode(tree) !== 'on' || missingPermission(tree, user, access) === undefined)
    );
  };
  return {
    user,
    mayAudit: may({ kind: 'part', may: 'read', part: 'audit' }),
    mayRead: (key) => may({ kind: 'watch', machine: KV, selection: { key, prefix: true } }),
  };
}
