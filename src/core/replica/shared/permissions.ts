import type { Permission, Principal } from '../../machine/framework/requests.ts';
import {
  type AccessRequest,
  authMode,
  missingPermission,
  explainDenial,
  furtherMissingPermissions,
} from '../../machine/root/auth/authorize.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { Requester } from './input.ts';

/** A request that would have been denied, recorded while permissions are only observed and not enforced. */
export interface ObservedDenial extends Principal {
  /** The permission that the user lacks. */
  readonly lack: Permission;
  /** Message that names the user and the missing permission. */
  readonly message: string;
  /** How often this denial has occurred. */
  readonly count: number;
}

/** Maximum number of distinct denials that are recorded. */
const OBSERVED_MAX = 1_000;

/**
 * Checks RBAC permissions: rejects requests that the permissions in the current state do not allow. While permissions
 * are only observed and not enforced, allows such requests and records them instead.
 */
export class Permissions {
  /** The observed denials by their message. */
  readonly #observed = new Map<string, ObservedDenial>();

  /** Requests that would have been refused since this node started. */
  get observed(): readonly ObservedDenial[] {
    return [...this.#observed.values()];
  }

  /**
   * Checks RBAC permissions: returns why the user may not make the request; undefined if it is allowed. The node's
   * internal requests are always allowed.
   */
  check(tree: RecordTree, by: Requester, request: AccessRequest): string | undefined {
    if (by === 'internal') return undefined;
    const mode = authMode(tree);
    if (mode === 'off') return undefined;
    const missing = missingPermission(tree, by.user, request);
    if (missing === undefined) {
      // A server that acts on behalf of a user (`via`) must have the permissions for a command too. Otherwise it could
      // change that user's password.
      if (by.via === undefined || request.kind !== 'command') return undefined;
      return this.check(tree, { user: by.via, address: by.address }, request);
    }
    const further = furtherMissingPermissions(tree, by.user, request);
    if (mode === 'on') return explainDenial(by.user, missing, further);
    for (const each of [missing, ...further]) this.#recordDenial(by, each, explainDenial(by.user, each));
    return undefined;
  }

  #recordDenial({ user, address }: Principal, missing: Permission, message: string): void {
    const existing = this.#observed.get(message);
    if (existing === undefined && this.#observed.size >= OBSERVED_MAX) return;
    this.#observed.set(message, { user, address, lack: missing, message, count: (existing?.count ?? 0) + 1 });
  }
}
