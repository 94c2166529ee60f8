import { json } from 'node:stream/consumers';
import type { AccessOptions } from '../../client/access/access-options.ts';
import { expectOk } from '../../client/access/request-node.ts';
import type { Client } from '../../client/client.ts';
import { errorMessage, StoreError } from '../../lib/base/errors.ts';
import { CallerPool, type PooledCaller, type Vouching } from '../shared/caller-pool.ts';
import { Problem } from '../shared/problem.ts';
import type { ApiLimits } from './api-limits.ts';

type Access = { readonly token: string } | { readonly anonymous: true };

/** Creates a store client with a caller's credentials. The client must not carry the server's own credentials. */
export type ConnectCaller = (access: Access & Pick<AccessOptions, 'learned'>, vouching: Vouching) => Client;

interface Caller extends PooledCaller {
  /**
   * Name of the token's user. Set while the nodes verify the token and after they have accepted it, otherwise
   * undefined.
   */
  user: Promise<string> | undefined;
}

/** Gives each bearer token a store client of its own, so that the nodes authorize every request. */
export class ApiCallers {
  readonly #connect: (access: Access, vouching: Vouching) => Client;
  readonly #pool: CallerPool<Caller>;
  readonly #timeoutMs: number;

  constructor(connect: (access: Access, vouching: Vouching) => Client, limits: ApiLimits) {
    this.#connect = connect;
    this.#pool = new CallerPool(limits);
    this.#timeoutMs = limits.storeMs;
  }

  /**
   * Authenticates the bearer token, and runs `action` with that token's store client. Without a token, the caller is
   * anonymous.
   *
   * @throws Problem `token-needed`, `too-busy`, `unavailable`, or what `action` throws
   */
  async use<Result>(
    { authorization, isVouchedFor }: Required<Vouching> & { readonly authorization: string | undefined },
    action: (client: Client, user: string) => Promise<Result>,
  ): Promise<Result> {
    const token = tokenIn(authorization);
    const key = isVouchedFor ? ` ${token}` : token;
    const caller = this.#pool.obtain(key, () => ({
      client: this.#connect(token === '' ? { anonymous: true } : { token }, { isVouchedFor }),
      user: undefined,
      calls: 0,
      isRecent: true,
    }));
    if (caller === undefined)
      throw new Problem('too-busy', 'too many tokens have requests in flight (callersMax)');
    caller.calls++;
    caller.isRecent = true;
    try {
      return await action(caller.client, await (caller.user ??= this.#identify(caller)));
    } catch (error) {
      const cause = error instanceof Problem ? error.cause : error;
      if (!isDenied(cause)) throw error;
      if (token === '') throw new Problem('token-needed', cause.message);
      // DENIED may mean a revoked token or a missing permission, which need different responses. Authenticating again
      // throws if the token is no longer valid. Otherwise the original error stands.
      await this.#identify(caller);
      throw error;
    } finally {
      // Close the client of a token that the nodes have not accepted, so that invalid tokens do not fill the pool.
      if (--caller.calls === 0 && caller.user === undefined) this.#pool.drop(key);
    }
  }

  close(): Promise<void> {
    return this.#pool.close();
  }

  /**
   * Returns the name of the token's user. Queries all nodes and takes the first acceptance, because a node may be down
   * or may not have applied a new token yet.
   */
  async #identify(caller: Caller): Promise<string> {
    const { client } = caller;
    const fetchUser = async (endpoint: string): Promise<string> => {
      const signal = AbortSignal.timeout(this.#timeoutMs);
      const response = await expectOk(
        await client.requestNode(endpoint, { method: 'GET', path: '/whoami', signal }),
      );
      return ((await json(response)) as { readonly user: string }).user;
    };
    return Promise.any(client.endpoints.map(fetchUser)).catch(
      ({ errors }: { readonly errors: readonly unknown[] }) => {
        const denial = errors.find(isDenied);
        // Do not cache the failure: the next request with this token authenticates again.
        caller.user = undefined;
        if (denial === undefined && errors.every((each) => each instanceof StoreError && !each.retryable))
          throw errors[0];
        if (denial === undefined)
          throw new Problem('unavailable', `no node responds: ${errorMessage(errors[0])}`);
        throw new Problem(denial.reason === 'no-role' ? 'not-allowed' : 'token-needed', denial.message);
      },
    );
  }
}

/** Returns the bearer token of an `Authorization` header (RFC 6750), or an empty string if there is no header. */
function tokenIn(authorization: string | undefined): string {
  const token = authorization === undefined ? '' : /^bearer +([\w.~+/-]+=*)$/i.exec(authorization)?.[1];
  if (token === undefined) throw new Problem('token-needed', 'the Authorization header has no bearer token');
  return token;
}

function isDenied(error: unknown): error is StoreError {
  return error instanceof StoreError && error.code === 'DENIED';
}
