/** Checks RBAC permissions: decides whether a user may perform a request. Every request to a node is checked here. */

import { binaryBytes } from '../../../../lib/base/binary-string.ts';
import { MAY_NOT } from '../../../../lib/base/error-reason.ts';
import type { KeySelection } from '../../../../lib/base/key-selection.ts';
import { rewordStored } from '../../../../lib/text/reword-stored.ts';
import { shellQuote } from '../../../../lib/text/shell-quote.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import { prefixEnd } from '../../../records/records.ts';
import type { Permission } from '../../framework/requests.ts';
import { getUser, readAuth } from '../../store/auth/auth-records.ts';
import { AUTH, QUEUE_INSPECTION } from '../../store/auth/auth-requests.ts';
import { ANONYMOUS, type AuthMode, CLUSTER } from '../../store/auth/auth-types.ts';
import { formatPermission, permissionPrefixOf } from '../../store/auth/permission-names.ts';
import { BUILT_IN_REQUESTS } from '../built-in-requests.ts';
import { UserPermissionCheck } from './user-permission-check.ts';

/** A request to authorize. Commands and queries are already parsed. */
export type AccessRequest =
  | { readonly kind: 'command' | 'query'; readonly machine: string; readonly body: unknown }
  | { readonly kind: 'watch'; readonly machine: string; readonly selection: KeySelection }
  /** An area of cluster administration, such as `members`. */
  | { readonly kind: 'part'; readonly may: 'read' | 'write'; readonly part: string };

/** Returns the RBAC enforcement mode: `off`, `observe` or `on`. */
export function authMode(tree: RecordTree): AuthMode {
  return readAuth(tree.space(AUTH)).mode;
}

/** Checks RBAC permissions: returns the first one that the user lacks for a request; undefined if it is allowed. */
export function missingPermission(
  tree: RecordTree,
  user: string,
  request: AccessRequest,
): Permission | undefined {
  const check = new UserPermissionCheck(user, tree, readAuth(tree.space(AUTH)));
  switch (request.kind) {
    case 'command':
      check.command(request.machine, request.body);
      break;
    case 'query':
      check.query(request.machine, request.body);
      break;
    case 'watch':
      check.watch(request.machine, request.selection);
      break;
    default:
      check.part(request.may, request.part);
  }
  return check.missing;
}

/**
 * Returns the first permission that `server` lacks to act on behalf of `user`; undefined if it may do so. A server may
 * act for a user only if it could grant all of that user's roles, so acting for the user does not escalate its
 * privileges.
 */
export function missingDelegation(tree: RecordTree, server: string, user: string): Permission | undefined {
  const records = tree.space(AUTH);
  const check = new UserPermissionCheck(server, tree, readAuth(records));
  check.delegation(check.permissionsOf(getUser(records, user)?.roles ?? []));
  return check.missing;
}

/** Returns the permissions that a denied request lacks after its first one, if its state machine has `namesAllMissing`. */
export function furtherMissingPermissions(
  tree: RecordTree,
  user: string,
  request: AccessRequest,
): readonly Permission[] {
  if (request.kind !== 'query' || BUILT_IN_REQUESTS.get(request.machine)?.namesAllMissing !== true) return [];
  const check = new UserPermissionCheck(user, tree, readAuth(tree.space(AUTH)));
  check.missingKeys = [];
  check.query(request.machine, request.body);
  return check.missingKeys.filter((permission) => permission !== check.missing);
}

/** Describes which permissions a user lacks, and how to grant them. */
export function explainDenial(
  user: string,
  missing: Permission,
  further: readonly Permission[] = [],
): string {
  if (user === ANONYMOUS) return rewordStored(describeDenial(user, missing));
  const all = [missing, ...further];
  const actions = all.map(describeAction).join(', ');
  const flags = all.map(describeFlag).join(' ');
  return `${user} ${MAY_NOT} ${actions}: ask an administrator for a role with ${flags}`;
}

function describeAction({ machine, may, from, to }: Permission): string {
  const resource = machine === QUEUE_INSPECTION ? 'queue' : (permissionPrefixOf(machine) ?? machine);
  return `${may} ${describeKeys(resource, from, to).replace(/^all of (collection|queue|lock|lease)$/, 'all $1s')}`;
}

function describeFlag(permission: Permission): string {
  const { machine, may, from, to } = permission;
  // A permission flag can express only a single key or a prefix. Other ranges and long keys are described in words.
  const fitsFlag = from.length <= KEY_LENGTH_SHOWN_MAX && (to === `${from}\0` || to === prefixEnd(from));
  const grant = fitsFlag
    ? shellQuote(formatPermission(permission))
    : `on a prefix of ${permissionPrefixOf(machine) ?? machine} that covers it`;
  return `--${may} ${grant}`;
}

/**
 * Like `explainDenial`, for a denial at apply time. The session stores this message as the command's outcome, so its
 * wording must never change: nodes of different releases would store different records.
 */
export function describeDenial(user: string, { machine, may, from, to }: Permission): string {
  const advice =
    user === ANONYMOUS ? 'log in, or show a token' : 'somebody who administers rights can give a role for it';
  return `${user} ${MAY_NOT} ${may} ${describeKeys(machine, from, to)}: ${advice}`;
}

function describeKeys(machine: string, from: string, to: string | undefined): string {
  if (machine === CLUSTER) return `the cluster's ${from}`;
  if (from === '' && to === undefined) return machine === '*' ? 'everything' : `all of ${machine}`;
  if (to === `${from}\0`) return `${machine} ${quoted(from)}`;
  return to === undefined
    ? `${machine} from ${quoted(from)} on`
    : `${machine} from ${quoted(from)} to ${quoted(to)}`;
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Quotes a key for display. Keys are bytes, but usually contain text. */
function quoted(key: string): string {
  const text = JSON.stringify(
    decoder.decode(binaryBytes(key.slice(0, KEY_LENGTH_SHOWN_MAX)) ?? new Uint8Array()),
  );
  return key.length > KEY_LENGTH_SHOWN_MAX ? `${text}…` : text;
}

/** Maximum number of a key's bytes that a message shows. */
const KEY_LENGTH_SHOWN_MAX = 100;
