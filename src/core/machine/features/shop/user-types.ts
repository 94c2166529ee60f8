import type { PasswordHash } from '../../../../lib/base/password-hash.ts';
import type { ShopMeta } from './meta.ts';
/** Users of the shop, their sessions, and the commands that change them. */

/** Role of a user. The state machine only stores the role; the services built on it use the role for authorization. */
export type Role = 'customer' | 'staff' | 'admin';

export interface User {
  readonly userId: number;
  /** Unique among all users, regardless of case. */
  readonly name: string;
  /** Unique among all users. Stored in lower case. */
  readonly email: string;
  /** Display name, in any script. Absent if the user gave none. */
  readonly displayName?: string;
  /** Absent if the user is a customer. */
  readonly role?: Exclude<Role, 'customer'>;
  /** Wall-clock time of the registration, in ms since 1970. */
  readonly registeredWallMs: number;
  /** The application's own data. Absent if there is none. */
  readonly meta?: ShopMeta;
  /** Revision of the last change. Absent in old records. */
  readonly modRevision?: number;
}

/** A login session. Only the user has the session token; the state machine stores the token's hash. */
export interface ShopSession {
  /** Increases with each session that is started. */
  readonly sessionId: number;
  readonly userId: number;
  /** Device or application that uses the session, such as the name of a browser. */
  readonly label?: string;
  /** Wall-clock time at which the session started, in ms since 1970. */
  readonly startedWallMs: number;
  /** Wall-clock time of the start or the last renewal, in ms since 1970. */
  readonly renewedWallMs: number;
  /** Wall-clock time in ms since 1970 at which the session expires unless renewed. */
  readonly expiresWallMs: number;
}

export type UserCommand =
  | {
      readonly kind: 'register-user';
      readonly name: string;
      readonly email: string;
      readonly passwordHash: PasswordHash;
      readonly displayName?: string;
      readonly meta?: ShopMeta;
    }
  /** A new password closes all sessions of the user, except `keepSessionId`. */
  | {
      readonly kind: 'update-user';
      readonly userId: number;
      readonly name?: string;
      readonly email?: string;
      readonly passwordHash?: PasswordHash;
      /** New display name. An empty string removes it. */
      readonly displayName?: string;
      readonly role?: Role;
      /** The application's own data: a JSON object of at most 4 KiB. It replaces the earlier one, and `{}` removes it. */
      readonly meta?: ShopMeta;
      readonly keepSessionId?: number;
      /** The command is refused as `changed` unless the user has this `modRevision`. */
      readonly ifRevision?: number;
    }
  /** Removes the user's personal data and all sessions. The orders remain, without their addresses. */
  | { readonly kind: 'delete-user'; readonly userId: number };

export type SessionCommand =
  | {
      readonly kind: 'start-session';
      readonly userId: number;
      /** SHA-256 of the token. */
      readonly tokenHash: Uint8Array;
      /** `passwordIndex` from the result of the `login` query. The command is rejected if the password has changed since. */
      readonly passwordIndex: number;
      readonly label?: string;
    }
  /** Resets a session's expiry to its full lifetime. */
  | { readonly kind: 'renew-session'; readonly tokenHash: Uint8Array }
  | { readonly kind: 'end-session'; readonly userId: number; readonly sessionId: number }
  /** Closes all sessions of a user, except `keepSessionId`. */
  | { readonly kind: 'end-sessions'; readonly userId: number; readonly keepSessionId?: number }
  /** Issues a single-use password reset token, replacing any earlier token of the user. */
  | { readonly kind: 'issue-reset'; readonly userId: number; readonly tokenHash: Uint8Array }
  /** Sets a new password with a reset token, and closes all sessions of the user. */
  | { readonly kind: 'reset-password'; readonly tokenHash: Uint8Array; readonly passwordHash: PasswordHash };
