/** Commands, queries, results and records of the state machine `kvorum-auth`: users, roles and tokens. */

import type { PasswordHash } from '../../../../lib/base/password-hash.ts';
import type { Permission } from '../../framework/requests.ts';

/**
 * Whether permissions are enforced:
 * - `off`: everyone may do everything.
 * - `observe`: everyone may do everything, but nodes record what they would deny.
 * - `on`: users may do only what their roles allow.
 */
export type AuthMode = 'off' | 'observe' | 'on';

/** What a client certificate says about its holder. */
export interface CertificateClaims {
  /** The user in the certificate's URI. Only certificates that Kvorum has issued have one. */
  readonly user?: string | undefined;
  /** SHA-256 hash of the subject, or without one of the alternative names. It may be mapped to a user. */
  readonly subjectHash: Uint8Array;
  /** Common name of the subject. It names the user if neither of the above does. */
  readonly commonName?: string | undefined;
  /** Issue time, in ms since 1970. */
  readonly madeMs: number;
}

/** The hash of an empty subject, as a binary string. A stored mapping with it must match no certificate. */
export const EMPTY_SUBJECT_HASH =
  '\xe4\xf6\x0d\x0a\xa6\xd7\xf3\xd3\xb6\xa6\x49\x4b\x1c\x86\x1b\x99\xf6\x49\xc6\xf9\xec\x51\xab\xaf\x20\x1b\x20\xf2\x97\x32\x7c\x95';

/** The user that a client certificate authenticates, if any, and whether the certificate is revoked. */
export interface CertificateStatus {
  readonly user?: string;
  readonly isRevoked: boolean;
}

/** User name of clients that present no credentials. */
export const ANONYMOUS = 'anonymous';
/** Wildcard machine name, for a permission that applies to all state machines. */
export const EVERYTHING = '*';

export type AuthCommand =
  | {
      readonly kind: 'put-user';
      readonly name: string;
      /** If omitted, the roles are unchanged. A new user has no roles. */
      readonly roles?: readonly string[];
      /** If omitted, the password is unchanged. Null disables password login. */
      readonly password?: PasswordHash | null;
      /** Whether the user may log in. If omitted, this is unchanged. */
      readonly active?: boolean;
      /** True: the user must not exist yet. False: the user must exist. */
      readonly isNew?: boolean;
      /** Random bytes with which nodes sign logins. Ignored if the store already has a secret. */
      readonly secret?: Uint8Array;
    }
  | { readonly kind: 'delete-user'; readonly name: string }
  | {
      readonly kind: 'put-role';
      readonly name: string;
      readonly rights: readonly Permission[];
      /** Roles whose permissions are inherited. */
      readonly roles?: readonly string[];
      /** True: the role must not exist yet. False: the role must exist. */
      readonly isNew?: boolean;
    }
  /** Adds permissions and included roles to a role, or removes them. The role keeps its others. */
  | {
      readonly kind: 'extend-role' | 'narrow-role';
      readonly name: string;
      readonly rights: readonly Permission[];
      readonly roles?: readonly string[];
    }
  | { readonly kind: 'delete-role'; readonly name: string }
  /** Grants a role to a user, or revokes it. */
  | { readonly kind: 'grant' | 'revoke'; readonly user: string; readonly role: string }
  | {
      readonly kind: 'add-token';
      readonly user: string;
      /** SHA-256 hash of the token. The store never sees the token itself. */
      readonly hash: Uint8Array;
      /** Where the token is used. Informational only. */
      readonly label?: string;
      /** The token expires after this much log time or wall-clock time, whichever passes first. */
      readonly ttlMs?: number;
      /** Whether this is a join token, which admits one new node and allows nothing else. */
      readonly joins?: boolean;
      /**
       * Whether `hash` is the hash of a certificate subject rather than a token. That certificate then authenticates
       * the user.
       */
      readonly certificate?: boolean;
    }
  /** Revokes all certificates issued to a user so far. The user need not exist any more. */
  | { readonly kind: 'end-certificates'; readonly user: string }
  | { readonly kind: 'end-token'; readonly id: number }
  /** Consumes a join token for a new node. The same node may send it again. Only members send this command. */
  | {
      readonly kind: 'use-token';
      readonly hash: Uint8Array;
      /** Incarnation of the new node. */
      readonly by: string;
    }
  /** Replaces the secret, which ends all logins and the operator token. */
  | { readonly kind: 'rotate-secret'; readonly secret: Uint8Array }
  | { readonly kind: 'set-mode'; readonly mode: AuthMode; readonly secret?: Uint8Array };

export type AuthRefusal =
  | 'unknown-user'
  | 'user-exists'
  | 'unknown-role'
  | 'role-exists'
  /** The role is built in, so it cannot be changed. */
  | 'role-fixed'
  /** The role is still assigned to a user or included in another role. */
  | 'role-used'
  /** The role would include itself. */
  | 'role-cycle'
  /** The role does not have exactly the permission that is to be removed. */
  | 'unknown-permission'
  | 'unknown-token'
  | 'token-exists'
  /** Another node has already joined with the token. */
  | 'token-used'
  /** The store has no secret yet for signing logins. */
  | 'no-secret'
  /** The change would remove the last user who can administer permissions. */
  | 'nobody-left'
  | 'too-many';

export type AuthResult =
  | { readonly kind: 'done' }
  | { readonly kind: 'token'; readonly id: number }
  | { readonly kind: 'refused'; readonly reason: AuthRefusal; readonly message: string };

export type AuthQuery =
  | { readonly kind: 'mode' }
  /** Reads the mode and `changedRevision`. */
  | { readonly kind: 'last-change' }
  /** Lists the holders of revoked certificates, without the first `skip`. */
  | { readonly kind: 'revocations'; readonly skip: number }
  | { readonly kind: 'read-user'; readonly name: string }
  /** Reads one role, as a list that is empty if there is no such role. */
  | { readonly kind: 'read-role'; readonly name: string }
  | { readonly kind: 'certificates'; readonly certificates: readonly CertificateClaims[] }
  | { readonly kind: 'users' | 'roles'; readonly after: string; readonly limit: number }
  /** Lists the tokens of one user, or of all users. */
  | { readonly kind: 'tokens'; readonly user?: string; readonly after: number; readonly limit: number };

/** The `holderFingerprint` of revoked certificates, and the wall-clock time in ms up to which they were issued. */
export type Revocation = readonly [holder: string, revokedWallMs: number];

/** A user, without secrets. */
export interface AuthUser {
  readonly name: string;
  readonly roles: readonly string[];
  readonly active: boolean;
  readonly hasPassword: boolean;
  /** Wall clock, ms since 1970. */
  readonly createdWallMs: number;
}

export interface AuthRole {
  readonly name: string;
  readonly rights: readonly Permission[];
  readonly roles: readonly string[];
}

/** A token, without its hash. */
export interface AuthToken {
  readonly id: number;
  readonly user: string;
  readonly label?: string;
  readonly joins?: boolean;
  /** Whether this entry maps a certificate subject rather than a token. */
  readonly certificate?: boolean;
  /** Whether a new node has joined with the token. */
  readonly used?: boolean;
  /** Creation and expiry time on the wall clock, in ms since 1970. */
  readonly createdWallMs: number;
  readonly endsWallMs?: number;
}

export type AuthQueryResult =
  /** `changedRevision` is that of the last change that may have ended any access; 0 if none is recorded. */
  | { readonly kind: 'mode'; readonly mode: AuthMode; readonly changedRevision?: number }
  | { readonly kind: 'revocations'; readonly revocations: readonly Revocation[]; readonly more: boolean }
  | { readonly kind: 'user'; readonly user?: AuthUser }
  /** One status for each certificate of the query, in the same order. */
  | { readonly kind: 'certificates'; readonly statuses: readonly CertificateStatus[] }
  | { readonly kind: 'users'; readonly users: readonly AuthUser[]; readonly more: boolean }
  | { readonly kind: 'roles'; readonly roles: readonly AuthRole[]; readonly more: boolean }
  | { readonly kind: 'tokens'; readonly tokens: readonly AuthToken[]; readonly more: boolean };

/** The machine name in permissions for cluster administration. Its keys are administration areas, such as `members`. */
export const CLUSTER = 'cluster';
