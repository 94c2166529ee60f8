import { hash, randomBytes } from 'node:crypto';
import type { ShopMeta } from '../../core/machine/features/shop/meta.ts';
import type {
  Role,
  ShopCommandRequest,
  ShopSession,
  User,
} from '../../core/machine/features/shop/shop-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { PasswordHash } from '../../lib/base/password-hash.ts';
import { readFields } from '../../lib/base/read-fields.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import { requireArgument } from '../../lib/base/require-argument.ts';
import { hashPassword, rehashPassword, verifyPassword } from '../../lib/passwords/password.ts';
import { READ_OPTIONS, WAIT_OPTIONS } from '../calls/option-rules.ts';
import { timeLeft } from '../calls/time-left.ts';
import { withOwnFields } from '../calls/with-own-fields.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import type { CallOptions, ReadOptions } from '../options.ts';
import { eachItem } from '../paged-items.ts';
import { SHOP_OPTIONS, type ShopCallOptions, ShopChannel, type ShopReply } from './shop-channel.ts';

export interface NewUser {
  readonly name: string;
  readonly email: string;
  readonly password: string;
  /** Display name, in any script. */
  readonly displayName?: string;
  /** The application's own data: a JSON object of at most 4 KiB. It replaces the earlier one, and `{}` removes it. */
  readonly meta?: ShopMeta;
}

export interface UserChange extends Partial<NewUser> {
  readonly role?: Role;
  /** The session to keep when a new password ends all other sessions. */
  readonly keepSessionId?: number;
  /** The change is rejected with `changed` unless the user has this `modRevision`. */
  readonly ifRevision?: number;
}

/** A shop session and its token. The cluster stores only a hash of the token. */
export interface StartedSession {
  readonly token: string;
  readonly session: ShopSession;
  readonly user: User;
}

const TOKEN_BYTES = 32;

/** The shop's users. Passwords and tokens are hashed in this process, and only the hashes are sent. */
export class ShopUsers {
  readonly #shop: ShopChannel;

  constructor(channel: ClusterChannel) {
    this.#shop = new ShopChannel(channel);
  }

  async register(newUser: NewUser, options: ShopCallOptions = {}): Promise<ShopReply<'user'>> {
    options = readOptions(arguments, { call: 'register()', at: 1, known: SHOP_OPTIONS });
    requireArgument(newUser, 'an object', 'the user', 'users.register({ name, email, password })');
    const { password, ...user } = newUser;
    const command = withOwnFields({ kind: 'register-user' }, user);
    return this.#setPassword(password, (passwordHash) => ({ ...command, passwordHash }), options);
  }

  /** Updates a user. A new password ends the user's sessions. */
  async update(
    userId: number,
    userChange: UserChange,
    options: ShopCallOptions = {},
  ): Promise<ShopReply<'user'>> {
    options = readOptions(arguments, { call: 'update()', at: 2, known: SHOP_OPTIONS });
    if ((userChange as unknown) !== false)
      requireArgument(userChange, 'an object', 'the change', 'users.update(id, { displayName })');
    const { password, ...change } = userChange;
    const command = withOwnFields({ kind: 'update-user', userId }, change);
    if (password === undefined) return this.#shop.command('user', command, options);
    return this.#setPassword(password, (passwordHash) => ({ ...command, passwordHash }), options);
  }

  /** Removes the user's personal data and ends the user's sessions. The orders remain, without their addresses. */
  async delete(userId: number, options: ShopCallOptions = {}): Promise<ShopReply<'user-deleted'>> {
    options = readOptions(arguments, { call: 'delete()', at: 1, known: SHOP_OPTIONS });
    return this.#shop.command('user-deleted', { kind: 'delete-user', userId }, options);
  }

  /**
   * Returns the user if the password is correct. Otherwise returns undefined, without revealing whether the name or the
   * password was wrong.
   *
   * @param name - name or email address, ignoring case
   */
  async login(name: string, password: string, options: CallOptions = {}): Promise<User | undefined> {
    options = readOptions(arguments, { call: 'login()', at: 2, known: WAIT_OPTIONS });
    const call = timeLeft(options);
    const checked = await this.#check(name, password, call());
    return checked === undefined ? undefined : this.get(checked.userId, call());
  }

  /**
   * Logs a user in. Returns undefined if the name or password is wrong. The session expires 30 days after the login or the
   * last `renewSession`. `session` does not renew it; the shop's REST API does.
   * A repeat with the same idempotency key returns a further token for the same session.
   *
   * @throws StoreError BAD_REQUEST, whose `cause` is the refusal `key-reused`, if the key was used for another request
   */
  async startSession(
    login: { readonly name: string; readonly password: string; readonly label?: string },
    options: ShopCallOptions = {},
  ): Promise<StartedSession | undefined> {
    options = readOptions(arguments, { call: 'startSession()', at: 1, known: SHOP_OPTIONS });
    requireArgument(login, 'an object', 'the login', 'users.startSession({ name, password })');
    const known = { name: true, password: true, label: true } as const;
    const { name, password, label } = readFields(login, { call: 'startSession()', argument: 'login', known });
    const call = timeLeft(options);
    const checked = await this.#check(name, password, options);
    if (checked === undefined) return undefined;
    const token = newToken();
    const body = { ...checked, tokenHash: hashOf(token), ...(label !== undefined && { label }) };
    const reply = await this.#shop.command('session', { kind: 'start-session', ...body }, call());
    if (reply.kind === 'refused' && reply.reason === 'key-reused') {
      const advice = 'Use a new idempotency key for each login.';
      throw new StoreError('BAD_REQUEST', `${reply.message} (key-reused)`, {
        outcome: 'not-applied',
        advice,
        cause: reply,
      });
    }
    return reply.kind === 'refused' ? undefined : { token, session: reply.session, user: reply.user };
  }

  /** Returns the session of a token, and its user. It does not extend the session: `renewSession` does. */
  async session(
    token: string,
    options: ReadOptions = {},
  ): Promise<Omit<StartedSession, 'token'> | undefined> {
    options = readOptions(arguments, { call: 'session()', at: 1, known: READ_OPTIONS });
    const query = { kind: 'read-session', tokenHash: hashOf(token) } as const;
    const { session, user } = await this.#shop.query('session', query, options);
    return session === undefined || user === undefined ? undefined : { session, user };
  }

  /** Extends a session to its full lifetime. */
  async renewSession(token: string, options: ShopCallOptions = {}): Promise<ShopReply<'session'>> {
    options = readOptions(arguments, { call: 'renewSession()', at: 1, known: SHOP_OPTIONS });
    return this.#shop.command('session', { kind: 'renew-session', tokenHash: hashOf(token) }, options);
  }

  async sessions(userId: number, options: ReadOptions = {}): Promise<readonly ShopSession[]> {
    options = readOptions(arguments, { call: 'sessions()', at: 1, known: READ_OPTIONS });
    const { sessions } = await this.#shop.query('sessions', { kind: 'list-sessions', userId }, options);
    return sessions;
  }

  async endSession(
    userId: number,
    sessionId: number,
    options: ShopCallOptions = {},
  ): Promise<ShopReply<'sessions-ended'>> {
    options = readOptions(arguments, { call: 'endSession()', at: 2, known: SHOP_OPTIONS });
    return this.#shop.command('sessions-ended', { kind: 'end-session', userId, sessionId }, options);
  }

  /** Ends all sessions of a user, except for `keepSessionId`. */
  async endSessions(
    userId: number,
    options: ShopCallOptions & { readonly keepSessionId?: number } = {},
  ): Promise<ShopReply<'sessions-ended'>> {
    options = readOptions(arguments, {
      call: 'endSessions()',
      at: 1,
      known: { ...SHOP_OPTIONS, keepSessionId: 'number' },
    });
    const { keepSessionId, ...rest } = options;
    const keep = keepSessionId === undefined ? {} : { keepSessionId };
    return this.#shop.command('sessions-ended', { kind: 'end-sessions', userId, ...keep }, rest);
  }

  /**
   * Issues a single-use password reset token, valid for an hour. The shop sends no email, so staff must give the token
   * to the user. A repeat with the same idempotency key returns a further token, and using one revokes all.
   */
  async issueReset(
    userId: number,
    options: ShopCallOptions = {},
  ): Promise<ShopReply<'reset-issued'> & { readonly token: string }> {
    options = readOptions(arguments, { call: 'issueReset()', at: 1, known: SHOP_OPTIONS });
    const token = newToken();
    const command = { kind: 'issue-reset', userId, tokenHash: hashOf(token) } as const;
    return { ...(await this.#shop.command('reset-issued', command, options)), token };
  }

  /** Sets a new password using a reset token, and ends all of the user's sessions. */
  async resetPassword(
    token: string,
    password: string,
    options: ShopCallOptions = {},
  ): Promise<ShopReply<'user'>> {
    options = readOptions(arguments, { call: 'resetPassword()', at: 2, known: SHOP_OPTIONS });
    const command = { kind: 'reset-password', tokenHash: hashOf(token) } as const;
    return this.#setPassword(password, (passwordHash) => ({ ...command, passwordHash }), options);
  }

  async get(userId: number, options: ReadOptions = {}): Promise<User | undefined> {
    options = readOptions(arguments, { call: 'get()', at: 1, known: READ_OPTIONS });
    const { user } = await this.#shop.query('user', { kind: 'read-user', userId }, options);
    return user;
  }

  /** Finds a user by name, ignoring case. */
  async find(name: string, options: ReadOptions = {}): Promise<User | undefined> {
    options = readOptions(arguments, { call: 'find()', at: 1, known: READ_OPTIONS });
    const { user } = await this.#shop.query('user', { kind: 'find-user', name }, options);
    return user;
  }

  /** Lists all users, in the order of their registration. */
  list(options: ReadOptions = {}): AsyncGenerator<User, void, undefined> {
    options = readOptions(arguments, { call: 'list()', at: 0, known: READ_OPTIONS });
    return eachItem(
      'users',
      (last?: User) => this.#shop.query('users', { kind: 'list-users', after: last?.userId ?? 0 }, options),
      options.signal,
    );
  }

  /**
   * Sends a command that sets a password. Each hash has a random salt, so the store cannot tell whether a repeat has the
   * same password. It then asks for a hash with the stored salt, which needs no permission to read the stored hash.
   */
  async #setPassword(
    password: string,
    commandOf: (passwordHash: PasswordHash) => ShopCommandRequest,
    options: ShopCallOptions,
  ): Promise<ShopReply<'user'>> {
    let passwordHash = await hashPassword(password);
    const call = timeLeft(options);
    // A third round is needed only if the password has changed between the first two.
    while (true) {
      const reply = await this.#shop.command('user', commandOf(passwordHash), call());
      if (reply.kind === 'refused' || reply.rehash === undefined) return reply;
      passwordHash = await rehashPassword(password, reply.rehash);
    }
  }

  async #check(
    name: string,
    password: string,
    options: CallOptions,
  ): Promise<{ readonly userId: number; readonly passwordIndex: number } | undefined> {
    const login = await this.#shop.query('login', { kind: 'login', name }, options);
    const { userId, passwordHash, passwordIndex = 0 } = login;
    if (!(await verifyPassword(password, passwordHash)) || userId === undefined) return undefined;
    return { userId, passwordIndex };
  }
}

function newToken(): string {
  return randomBytes(TOKEN_BYTES).toString('base64url');
}

/** Hashes a token. Tokens are random, so a fast hash is secure enough. */
function hashOf(token: string): Uint8Array {
  if (!ArrayBuffer.isView(token))
    requireArgument(token, 'a string', 'a token', 'users.session(started.token)');
  return new Uint8Array(hash('sha256', token, 'buffer'));
}
