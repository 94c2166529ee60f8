import type { Socket } from 'node:net';
import type { Client } from '../../../client/client.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { CallerPool, type PooledCaller } from '../../shared/caller-pool.ts';
import type { CallerCredentials } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { EtcdLimits } from './etcd-limits.ts';
import { LoginRenewal, type RenewedTokens, type RenewLogin } from './login-renewals.ts';

export interface Caller extends CallerCredentials, PooledCaller {
  readonly login: LoginRenewal;
}

/**
 * Connects with a caller's token, or on behalf of the user of its certificate, or with neither.
 *
 * @param currentToken - returns the token after its latest renewal, which each new connection must present
 */
export type ConnectCaller = (token: string | undefined, user?: string, currentToken?: () => string) => Client;

/**
 * Returns the user that a connection's client certificate authenticates for a call, if any.
 *
 * @throws EtcdError if the certificate is not known to be valid
 */
export type CertifiedUser = (socket: Socket, token: string) => string | undefined;

/** Pool of store clients that act with the callers' permissions. The nodes authorize each request by its token. */
export class Callers {
  readonly #connect: ConnectCaller;
  readonly #certifiedUser: CertifiedUser | undefined;
  readonly #pool: CallerPool<Caller>;
  readonly #renewed: RenewedTokens = new Map();
  readonly #renew: RenewLogin | undefined;

  constructor(connect: ConnectCaller, limits: EtcdLimits, certifiedUser?: CertifiedUser, renew?: RenewLogin) {
    this.#renew = renew;
    this.#certifiedUser = certifiedUser;
    this.#connect = connect;
    // An open stream is a use too, and needs a valid token to resume on another node.
    this.#pool = new CallerPool(limits, ({ login }) => login.use());
  }

  /**
   * Acquires the client for a call. Call `leave` when the call completes.
   *
   * @throws EtcdError if the token is malformed or has expired, or too many tokens are in use
   */
  enter(token: string, socket?: Socket): Caller {
    const user = socket && this.#certifiedUser?.(socket, token);
    const caller = this.#pool.obtain(keyOf({ token, user }), () => this.#create({ token, user }));
    if (caller === undefined) throw new EtcdError('resource-exhausted', 'too many requests');
    if (!caller.login.use()) throw new EtcdError('unauthenticated', 'invalid auth token');
    caller.calls++;
    caller.isRecent = true;
    return caller;
  }

  leave(caller: Caller): void {
    caller.calls--;
  }

  close(): Promise<void> {
    return this.#pool.close();
  }

  #create(credentials: CallerCredentials): Caller {
    const login = new LoginRenewal(credentials.token, this.#renewed, this.#renew);
    const client = this.#clientWith(credentials, login);
    return { ...credentials, client, login, calls: 0, isRecent: true };
  }

  #clientWith({ token, user }: CallerCredentials, login: LoginRenewal): Client {
    try {
      return token === ''
        ? this.#connect(undefined, user)
        : this.#connect(login.token, user, () => login.token);
    } catch (error) {
      if (!(error instanceof StoreError && error.code === 'CONFIG_INVALID')) throw error;
      throw new EtcdError('unauthenticated', 'invalid auth token', { cause: error });
    }
  }
}

/** The prefix keeps a token apart from a user with the same text. */
function keyOf({ token, user }: CallerCredentials): string {
  if (user !== undefined) return `u${user}`;
  return token === '' ? '' : `t${token}`;
}
