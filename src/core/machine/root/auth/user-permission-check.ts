import { present } from '../../../../lib/base/assert.ts';
import { GATEWAY_KEY_PREFIX } from '../../../../lib/base/gateway-store-keys.ts';
import type { KeySelection } from '../../../../lib/base/key-selection.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import { prefixEnd } from '../../../records/records.ts';
import type {
  Permission,
  PermissionCheck,
  RequestDeclaration,
  Verb,
  WithKind,
} from '../../framework/requests.ts';
import { readVersion } from '../../framework/root-records.ts';
import { SINCE } from '../../framework/since.ts';
import { type AuthState, getUser, permissionsOfRoles } from '../../store/auth/auth-records.ts';
import { AUTH } from '../../store/auth/auth-requests.ts';
import { CLUSTER, EVERYTHING } from '../../store/auth/auth-types.ts';
import type { PermissionSet } from '../../store/auth/permission-set.ts';
import { countParts, coveredParts, isGatewaySecret } from '../../store/keys/gateway-secrets.ts';
import { INTERNAL_KEY_PREFIX } from '../../store/keys/kv-limits.ts';
import { KV } from '../../store/keys/kv-types.ts';
import { getLease, keysOf } from '../../store/keys/lease-records.ts';
import { LEASES } from '../../store/keys/lease-requests.ts';
import { attachedTo } from '../../store/lock/lock-records.ts';
import { LOCKS } from '../../store/lock/lock-requests.ts';
import { BUILT_IN_REQUESTS, COMPARING, isBuiltIn } from '../built-in-requests.ts';

const OWN_GATEWAY: Permission = { machine: 'kvorum-gateway', may: 'own', from: '' };
const GATEWAY_KEYS_END = `${GATEWAY_KEY_PREFIX.slice(0, -1)}0`;

/**
 * Checks each permission that a request requires, and records the first one that its user lacks. The methods do not
 * throw on a denial, so the caller must read `missing` afterwards. `PermissionCheck` describes what each one requires.
 */
export class UserPermissionCheck implements PermissionCheck {
  readonly user: string;
  readonly #spaces: RecordTree;
  readonly #permissions: PermissionSet;
  /** The first required permission that the user lacks; undefined if the request is allowed so far. */
  missing: Permission | undefined;
  /** If set, `key` adds each missing permission to it. */
  missingKeys: Permission[] | undefined;
  /** Whether the command that is being checked gets only a dry run, for which read permission suffices. */
  #isReadEnough = false;

  /** @param spaces - records of all state machines, for requests whose required permissions depend on them */
  constructor(user: string, spaces: RecordTree, auth: AuthState) {
    this.user = user;
    this.#spaces = spaces;
    this.#permissions = auth.permissionsOfUser(user);
  }

  get clusterVersion(): number {
    return readVersion(this.#spaces);
  }

  key(machine: string, may: Verb, key: string): void {
    if (machine === KV && isReserved(may, key)) this.#requireGateway();
    if (this.#isReadEnough && this.#permissions.hasKey(machine, 'read', key)) return;
    if (this.missing !== undefined && this.missingKeys === undefined) return;
    if (this.#permissions.hasKey(machine, may, key)) return;
    const permission = { machine, may, from: key, to: `${key}\0` };
    this.missing ??= permission;
    this.missingKeys?.push(permission);
  }

  range(machine: string, may: Verb, from: string, to: string | undefined): void {
    if (machine === KV && isReserved(may, from)) this.#requireGateway();
    if (this.#isReadEnough && this.#permissions.hasRange(machine, 'read', from, to)) return;
    if (this.missing === undefined && !this.#permissions.hasRange(machine, may, from, to))
      this.missing = to === undefined ? { machine, may, from } : { machine, may, from, to };
  }

  deletion(from: string, to: string | undefined): void {
    this.range(KV, 'write', from, to);
    if (from >= GATEWAY_KEY_PREFIX || (to !== undefined && to <= GATEWAY_KEY_PREFIX)) return;
    if (this.clusterVersion >= SINCE.sparedInternalKeys && !from.startsWith(INTERNAL_KEY_PREFIX)) return;
    // A wider range needs the gateways' permission only if it would really delete one of their keys.
    const end = to === undefined || to > GATEWAY_KEYS_END ? GATEWAY_KEYS_END : to;
    if (countParts(this.#spaces.space(KV), coveredParts([GATEWAY_KEY_PREFIX, end])) > 0)
      this.#requireGateway();
  }

  prefixDeletion(prefix: string): void {
    this.deletion(prefix, prefixEnd(prefix));
  }

  /** Even a dry run needs this permission, since its result can contain the key's value. */
  #requireGateway(): void {
    const { machine, may, from } = OWN_GATEWAY;
    if (
      this.clusterVersion >= SINCE.gatewaySecrets &&
      !this.#permissions.hasRange(machine, may, from, undefined)
    )
      this.missing ??= OWN_GATEWAY;
  }

  prefix(machine: string, may: Verb, prefix: string): void {
    this.range(machine, may, prefix, prefixEnd(prefix));
  }

  all(machine: string, may: Verb): void {
    this.range(machine, may, '', undefined);
  }

  part(may: Verb, part: string): void {
    this.key(CLUSTER, may, part);
  }

  delegation(permissions: readonly Permission[]): void {
    // A user who administers permissions may grant anything.
    if (this.#permissions.hasKey(CLUSTER, 'write', AUTH)) return;
    // An empty list would pass the loop below for every user, so it requires an administrator.
    if (permissions.length === 0) this.part('write', AUTH);
    // A dry run needs read permission on the users and roles. Read permission on the keys that a role covers must not
    // reveal the role, so the loop below requires ownership even in a dry run.
    else if (this.#isReadEnough && this.#permissions.hasKey(CLUSTER, 'read', AUTH)) return;
    const isReadEnough = this.#isReadEnough;
    this.#isReadEnough = false;
    for (const { machine, from, to } of permissions) this.range(machine, 'own', from, to);
    this.#isReadEnough = isReadEnough;
  }

  keysOfLease(may: Verb, lease: string): void {
    const records = this.#spaces.space(LEASES);
    if (getLease(records, lease) !== undefined)
      for (const key of keysOf(records, lease)) this.key('kv', may, key);
  }

  locksOfLease(lease: string): void {
    // The empty key stands for the permission to have leases at all.
    this.key(LEASES, 'write', '');
    for (const { name } of attachedTo(this.#spaces.space(LOCKS), lease)) this.key(LOCKS, 'write', name);
  }

  permissionsOf(roles: readonly string[]): readonly Permission[] {
    return permissionsOfRoles(this.#spaces.space(AUTH), roles);
  }

  hasPart(may: Verb, part: string): boolean {
    return this.#permissions.hasKey(CLUSTER, may, part);
  }

  hasLease(lease: string): boolean {
    return getLease(this.#spaces.space(LEASES), lease)?.grantee === this.user;
  }

  hasPassword(user: string): boolean {
    return getUser(this.#spaces.space(AUTH), user)?.password !== undefined;
  }

  hasRole(role: string): boolean {
    return getUser(this.#spaces.space(AUTH), this.user)?.roles.includes(role) === true;
  }

  command(machine: string, body: unknown): void {
    const requests = BUILT_IN_REQUESTS.get(machine);
    // In a dry run, read permission suffices only for the kinds in `readersMayDryRun`. A transaction calls this method
    // for each of its commands, so the flag is restored afterwards for the next command.
    const isReadEnough = this.#isReadEnough;
    this.#isReadEnough &&= requests?.readersMayDryRun?.includes((body as WithKind).kind) === true;
    this.#request(requests?.commands, 'write', machine, body);
    this.#isReadEnough = isReadEnough;
  }

  dryRun(machine: string, body: unknown): void {
    this.#isReadEnough = true;
    this.command(machine, body);
    this.#isReadEnough = false;
  }

  query(machine: string, body: unknown): void {
    this.#request(BUILT_IN_REQUESTS.get(machine)?.queries, 'read', machine, body);
  }

  comparison(comparison: { readonly target: string }): void {
    const declared = present(COMPARING.get(comparison.target)?.comparison, 'a parsed comparison is declared');
    declared.needs(comparison as never, this);
  }

  /**
   * Requires the permissions that a request's kind declares in `needs`. An undeclared kind of a built-in state machine
   * requires all permissions, so that a forgotten declaration grants no access.
   */
  #request(
    kinds: Readonly<Record<string, RequestDeclaration<WithKind>>> | undefined,
    may: 'read' | 'write',
    machine: string,
    body: unknown,
  ): void {
    const request = body as WithKind;
    if (kinds !== undefined && Object.hasOwn(kinds, request.kind)) kinds[request.kind]?.needs(request, this);
    else if (isBuiltIn(machine)) this.all(EVERYTHING, 'own');
    // Requires access to the whole custom state machine, since Kvorum cannot know which keys the request touches.
    else this.all(machine, may);
  }

  /** Requires the permissions for a watch: read permission on everything that it could ever report. */
  watch(machine: string, keys: KeySelection): void {
    const { key, prefix, to } = keys;
    const requests = BUILT_IN_REQUESTS.get(machine);
    if (requests?.watch !== undefined) requests.watch(keys, this);
    else if (to !== undefined) this.range(machine, 'read', key, to === '' ? undefined : to);
    else if (prefix) this.prefix(machine, 'read', key);
    else this.key(machine, 'read', key);
  }
}

/** Whether permissions for keys do not suffice for this key, or for a range that starts with it. */
function isReserved(may: Verb, key: string): boolean {
  return key.startsWith(GATEWAY_KEY_PREFIX) && (may === 'write' || (may === 'read' && isGatewaySecret(key)));
}
