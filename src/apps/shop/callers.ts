import { hash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { CallOptions } from '../../client/options.ts';
import type { CachedSession, ShopSessionCache } from '../../client/shop/shop-session-cache.ts';
import type { User } from '../../core/machine/features/shop/shop-types.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { CALLER_HEADER, callerOf, type GatewayCaller, SIGNATURE_HEADER } from '../../service/caller.ts';
import { Problem } from '../shared/problem.ts';
import type { Gate } from '../shared/route.ts';

/** Sender of a request. */
export interface ShopCaller {
  /**
   * Whether the caller is staff, an admin, an application with the service key, or a gateway consumer with such a role.
   */
  readonly isStaff: boolean;
  readonly isAdmin: boolean;
  /**
   * Numeric id that scopes the caller's idempotency keys. Each user and each gateway consumer has its own id. All
   * anonymous callers share one, as do all applications with the service key.
   */
  readonly keyOwner: number;
  /** Name of the user or the gateway consumer. Absent for anonymous callers and for the service key. */
  readonly name?: string;
  readonly user?: User;
  readonly sessionId?: number;
}

/** A logged-in user. */
export interface LoggedInCaller extends ShopCaller {
  readonly user: User;
  readonly sessionId: number;
}

/** The gates (authorization guards) of the shop's routes. Each admits a different set of callers. */
export interface Gates {
  /** Admits every caller and ignores any token, so that a caller with an invalid token can still log in. */
  readonly visitor: Gate<ShopCaller>;
  /** Admits anonymous callers too, but identifies a caller who sends a token, and rejects an invalid token. */
  readonly anyone: Gate<ShopCaller>;
  /** Admits any logged-in user. */
  readonly person: Gate<LoggedInCaller>;
  /** Admits any logged-in user, applications with the service key, and gateway consumers. */
  readonly authenticated: Gate<ShopCaller>;
  /**
   * Admits staff, admins, applications with the service key, and gateway consumers with the role `staff` or `admin`.
   */
  readonly staff: Gate<ShopCaller>;
  /** Admits only logged-in users with the role `admin`. */
  readonly admin: Gate<LoggedInCaller>;
}

const ANYONE: ShopCaller = { isStaff: false, isAdmin: false, keyOwner: 0 };
/**
 * The caller for any application with the service key. Its `keyOwner` cannot collide with a user id: user ids
 * never get this high.
 */
const SERVICE_CALLER: ShopCaller = { isStaff: true, isAdmin: false, keyOwner: Number.MAX_SAFE_INTEGER - 1 };

/** Lowest `keyOwner` of a gateway consumer. User ids never get this high, so none can collide. */
const CONSUMER_IDS_START = 2 ** 52;

const SERVICE_KEY_LENGTH_MIN = 32;
/** Format of a session token: 256 bits in base64url. */
const TOKEN = /^[\w-]{43}$/;

/**
 * Creates the gates of the shop's routes.
 *
 * @param serviceKey - lets the shop's own applications act as staff
 * @throws StoreError CONFIG_INVALID if the key is guessable or cannot be sent in a header
 */
export function createGates(sessions: ShopSessionCache, serviceKey: string | undefined): Gates {
  const keyHash = serviceKey === undefined ? undefined : digest(checkedKey(serviceKey));

  const find = async (request: IncomingMessage, call: CallOptions): Promise<ShopCaller> => {
    const { authorization } = request.headers;
    const signed = request.headers[CALLER_HEADER] === undefined ? undefined : await callerOf(request);
    // Trust the roles in a gateway's header only for a consumer (an API key). In a token of another issuer, a role such
    // as `admin` may mean something else.
    if (signed?.kind === 'consumer') return consumerOf(signed);
    if (authorization === undefined) {
      // A gateway removes a token that arrived in a query parameter or cookie (`tokenIn`), so only its header names the
      // user. Require the signature of the gateway's private key: any service may hold the shared secret, and could
      // forge a header that has only the HMAC.
      if (signed?.kind !== 'user' || request.headers[SIGNATURE_HEADER] === undefined) return ANYONE;
      return userOf(await sessions.findVerified(Number(signed.id), signed.sessionId ?? 0, call));
    }
    const token = /^bearer +(\S+)$/i.exec(authorization)?.[1] ?? '';
    if (keyHash !== undefined && timingSafeEqual(digest(token), keyHash)) return SERVICE_CALLER;
    return userOf(TOKEN.test(token) ? await sessions.find(token, call) : undefined);
  };

  const findAuthenticated = async (request: IncomingMessage, call: CallOptions): Promise<ShopCaller> => {
    const caller = await find(request, call);
    if (caller === ANYONE) throw new Problem('login-needed', 'the request has no token');
    return caller;
  };

  const findPerson = async (request: IncomingMessage, call: CallOptions): Promise<LoggedInCaller> => {
    const { user, sessionId, ...caller } = await findAuthenticated(request, call);
    if (user === undefined || sessionId === undefined)
      throw new Problem('not-allowed', 'this is for users: the service key belongs to no user');
    return { ...caller, user, sessionId };
  };

  return {
    visitor: { who: undefined, admit: async () => ANYONE },
    anyone: { who: undefined, admit: find, nameOf },
    person: { who: 'users', admit: findPerson, nameOf },
    authenticated: { who: 'users, and applications with the service key', admit: findAuthenticated, nameOf },
    staff: {
      nameOf,
      who: 'staff, and applications with the service key',
      admit: async (request, call) => requireRole(await findAuthenticated(request, call), 'isStaff', 'staff'),
    },
    admin: {
      nameOf,
      who: 'admins',
      admit: async (request, call) => requireRole(await findPerson(request, call), 'isAdmin', 'admins'),
    },
  };
}

function nameOf({ name }: ShopCaller): string | undefined {
  return name;
}

function userOf(cached: CachedSession | undefined): LoggedInCaller {
  if (cached === undefined)
    throw new Problem('login-needed', 'the token is incomplete, or its session has expired or was revoked');
  const { user, session } = cached;
  const isAdmin = user.role === 'admin';
  const isStaff = isAdmin || user.role === 'staff';
  return { isStaff, isAdmin, keyOwner: user.userId, name: user.name, user, sessionId: session.sessionId };
}

/** Returns the caller whose API key a gateway has verified. A consumer with the role `admin` counts only as staff. */
function consumerOf({ id, roles }: GatewayCaller): ShopCaller {
  const isStaff = roles.includes('staff') || roles.includes('admin');
  const number = digest(id).readUIntBE(0, 6);
  return { isStaff, isAdmin: false, keyOwner: CONSUMER_IDS_START + number, name: id };
}

function requireRole<Someone extends ShopCaller>(
  caller: Someone,
  flag: 'isStaff' | 'isAdmin',
  who: string,
): Someone {
  if (!caller[flag]) throw new Problem('not-allowed', `this is for ${who}`);
  return caller;
}

function checkedKey(key: string): string {
  if (key.length >= SERVICE_KEY_LENGTH_MIN && /^[\x21-\x7e]+$/.test(key)) return key;
  const rule = `at least ${SERVICE_KEY_LENGTH_MIN} ASCII characters without spaces`;
  throw new StoreError('CONFIG_INVALID', `KVORUM_SHOP_KEY must have ${rule}`, {
    advice: 'Generate one with `openssl rand -hex 32`.',
  });
}

/** Hashes a string to a fixed length, because `timingSafeEqual` compares only buffers of equal length. */
function digest(text: string): Buffer {
  return hash('sha256', text, 'buffer');
}
