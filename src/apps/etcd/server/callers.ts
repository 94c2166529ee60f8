import type { Socket } from 'node:net';
import type { Client } from '../../../client/client.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { CallerCredentials } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { EtcdLimits } from './etcd-limits.ts';
import { LoginRenewal, type RenewedTokens, type RenewLogin } from './login-renewals.ts';

/** All callers with the same credentials. They share one store client. */
export interface Caller extends CallerCredentials {
  readonly client: Client;
  readonly login: LoginRenewal;
  /** Number of calls in flight. */
  calls: number;
  /** Whether a call has started since the last scan for idle clients. */
  isRecent: boolean;
}

/**
 * Connects with a caller's token, or on behalf of the user of its certificate, or with neither.
 *
 * @param currentToken - returns the token after its latest renewal, which each new connection must present
 */
export type ConnectCaller = (token: string | undefined, user?: string, currentToken?: () => string) => Client;

/**
 * Returns the user that a connection's client certificate authenticates, if any.
 *
 * @throws EtcdError if the certificate is not known to be valid
 */
export type CertifiedUser = (socket: Socket) => string | undefined;

/** Pool of store clients that act with the callers' permissions. The nodes authorize each request by its token. */
export class Callers {
  readonly #connect: ConnectCaller;
  readonly #certifiedUser: CertifiedUser | undefined;
  readonly #limits: EtcdLimits;
  readonly #callers = new Map<string, Caller>();
  readonly #renewed: RenewedTokens = new Map();
  readonly #renew: RenewLogin | undefined;
  readonly #timer: NodeJS.Timeout;

  constructor(connect: ConnectCaller, limits: EtcdLimits, certifiedUser?: CertifiedUser, renew?: RenewLogin) {
    this.#renew = renew;
    this.#certifiedUser = certifiedUser;
    this.#connect = connect;
    this.#limits = limits;
    this.#timer = setInterval(() => this.#closeUnused(), limits.callerIdleMs).unref();
  }

  /**
   * Acquires the client for a call. Call `leave` when the call completes.
   *
   * @throws EtcdError if the token is malformed or has expired, or too many tokens are in use
   */
  enter(token: string, socket?: Socket): Caller {
    const certified = socket && this.#certifiedUser?.(socket);
    // As in etcd, a token takes precedence over a certificate.
    const user = token === '' ? certified : undefined;
    const caller = this.#callers.get(keyOf({ token, user })) ?? this.#add({ token, user });
    if (!caller.login.use()) throw new EtcdError('unauthenticated', 'invalid auth token');
    caller.calls++;
    caller.isRecent = true;
    return caller;
  }

  leave(caller: Caller): void {
    caller.calls--;
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(Array.from(this.#callers.values(), ({ client }) => client.close()));
  }

  #add(credentials: CallerCredentials): Caller {
    const { callersMax, pooledCallersMax } = this.#limits;
    if (this.#callers.size >= Math.min(callersMax, pooledCallersMax)) {
      const unused = [...this.#callers.values()].filter(({ calls }) => calls === 0);
      const oldest = unused.find(({ isRecent }) => !isRecent) ?? unused[0];
      if (oldest !== undefined) this.#drop(oldest);
      else if (this.#callers.size >= callersMax)
        throw new EtcdError('resource-exhausted', 'too many requests');
    }
    const login = new LoginRenewal(credentials.token, this.#renewed, this.#renew);
    const client = this.#clientWith(credentials, login);
    const caller: Caller = { ...credentials, client, login, calls: 0, isRecent: true };
    this.#callers.set(keyOf(caller), caller);
    return caller;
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

  #closeUnused(): void {
    for (const caller of this.#callers.values()) {
      // An open stream is a use too, and needs a valid token to resume on another node.
      if (caller.calls > 0) caller.login.use();
      if (caller.calls === 0 && !caller.isRecent) this.#drop(caller);
      else caller.isRecent = false;
    }
  }

  #drop(caller: Caller): void {
    this.#callers.delete(keyOf(caller));
    void caller.client.close();
  }
}

/** The prefix keeps a token apart from a user with the same text. */
function keyOf({ token, user }: CallerCredentials): string {
  if (user !== undefined) return `u${user}`;
  return token === '' ? '' : `t${token}`;
}
