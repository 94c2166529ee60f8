import { readFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import type { Principal } from '../../core/machine/framework/requests.ts';
import { getSecret, readAuth } from '../../core/machine/store/auth/auth-records.ts';
import { AUTH } from '../../core/machine/store/auth/auth-requests.ts';
import type { RecordTree } from '../../core/records/record-tree.ts';
import { LACKS_STATE } from '../../lib/base/error-reason.ts';
import { replaceFile } from '../../lib/files/atomic-file.ts';
import { type EventLog, withoutRepeats } from '../event-log.ts';
import { type NodeHttpResponse, type HttpRoute, refusal } from '../http/http.ts';
import {
  type Caller,
  Authenticator,
  type AuthenticatorOptions,
  OPERATOR,
  refusalBy,
  type AuthenticationResult,
} from './authenticator.ts';
import { OPERATOR_FILE, operatorToken, searchToken } from './login-tokens.ts';

export interface NodeAuthOptions extends AuthenticatorOptions {
  readonly directory: string;
  readonly log: EventLog;
  /** See `AppliedState.knowsPermissions`. */
  readonly knowsPermissions: () => boolean;
}

/** Parts of the admin API that follow the stored state after a restart, since they diagnose a node that cannot recover. */
const DIAGNOSTIC_PARTS: readonly string[] = ['status', 'metrics'];

/** Authentication and authorization (RBAC) at the entry points of one node. */
export class NodeAuth {
  readonly authenticator: Authenticator;
  readonly #file: OperatorFile;
  readonly #log: EventLog;
  readonly #records: AuthenticatorOptions['records'];
  readonly #knowsPermissions: () => boolean;
  #authState: object | undefined;

  constructor(options: NodeAuthOptions) {
    this.authenticator = new Authenticator(options);
    this.#file = new OperatorFile(options.directory);
    this.#log = withoutRepeats(options.log);
    this.#records = options.records;
    this.#knowsPermissions = options.knowsPermissions;
  }

  /** Checks the state after each batch of inputs. Returns whether any user or permission has changed. */
  follow(tree: RecordTree): boolean {
    const rights = readAuth(tree.space(AUTH));
    if (rights === this.#authState) return false;
    this.#authState = rights;
    this.authenticator.follow(tree);
    this.#file.follow(tree).catch((error: unknown) => {
      this.#log.warn('operator token not stored', { message: String(error) });
    });
    return true;
  }

  /** The `authorization` header with which this node asks other nodes for the members; undefined if none is needed. */
  get searchAuthorization(): string | undefined {
    const records = this.#records()?.space(AUTH);
    if (records === undefined || readAuth(records).mode !== 'on') return undefined;
    const secret = getSecret(records);
    return secret && `Bearer ${searchToken(secret, Date.now())}`;
  }

  /** Authenticates the sender of an HTTP request. */
  admit({ headers }: IncomingMessage, caller: Caller): AuthenticationResult | Promise<AuthenticationResult> {
    const { authorization } = headers;
    const verdict = this.authenticator.admit({ ...caller, authorization });
    if (authorization === undefined) return verdict;
    const logged = (found: AuthenticationResult): AuthenticationResult => this.#logRejection(found, caller);
    return verdict instanceof Promise ? verdict.then(logged) : logged(verdict);
  }

  /** Whether this node knows if a user may still have access. Operators need a node that cannot recover. */
  canAuthorize({ user }: Principal): boolean {
    return user === OPERATOR || this.#knowsPermissions();
  }

  /** Authenticates like `admit`, but refuses retryably while the stored state may lack a revocation. */
  async admitIfCurrent(request: IncomingMessage, caller: Caller): Promise<AuthenticationResult> {
    const pending = this.admit(request, caller);
    const verdict = pending instanceof Promise ? await pending : pending;
    if ('refusal' in verdict || this.canAuthorize(verdict.principal)) return verdict;
    return { refusal: LACKS_STATE, isUnsure: true };
  }

  /** Logs each rejected token, since the caller may be guessing. */
  #logRejection(verdict: AuthenticationResult, { address }: Caller): AuthenticationResult {
    if ('refusal' in verdict && verdict.isUnsure !== true)
      this.#log.warn('token refused', { remoteAddress: address, message: verdict.refusal });
    return verdict;
  }

  /** Authorizes an HTTP request. Returns the error response, or undefined if the sender may use the route. */
  async refuse(
    request: IncomingMessage,
    caller: Caller,
    { access }: HttpRoute,
  ): Promise<NodeHttpResponse | undefined> {
    if (access.kind === 'public') return undefined;
    const { may, part } = access;
    const verdict = DIAGNOSTIC_PARTS.includes(part)
      ? await this.admit(request, caller)
      : await this.admitIfCurrent(request, caller);
    if ('refusal' in verdict) {
      const { status, code, message } = refusalBy(verdict);
      const answer = refusal(status, code, message);
      return status === 401 ? { ...answer, headers: { 'www-authenticate': 'Bearer' } } : answer;
    }
    const message = this.authenticator.refuse(verdict.principal, may, part);
    return message === undefined ? undefined : refusal(403, 'DENIED', message);
  }
}

/**
 * Maintains a superuser token in the node's directory, so that an operator can always log in, even if no user can.
 * Anyone who can read the disk can read all data anyway.
 */
export class OperatorFile {
  readonly #path: string;
  /** The newest operator token, whether or not it has been written to the file yet. */
  #token = '';
  /** The latest write of the file. The next write waits for it, since both would use the same temporary file. */
  #lastWrite: Promise<void> = Promise.resolve();

  constructor(directory: string) {
    this.#path = join(directory, OPERATOR_FILE);
  }

  /** Writes the file if the cluster has a new secret. After a failure, the next call tries again. */
  follow(tree: RecordTree): Promise<void> {
    const secret = getSecret(tree.space(AUTH));
    const token = secret === undefined ? '' : operatorToken(secret);
    if (token === this.#token) return this.#lastWrite;
    this.#token = token;
    const write = (): Promise<void> => this.#write(token);
    this.#lastWrite = this.#lastWrite.then(write, write);
    return this.#lastWrite;
  }

  async #write(token: string): Promise<void> {
    if (token !== this.#token) return;
    try {
      // An equal file keeps its modification time, by which a local cluster finds the newest token.
      const text = `${token}\n`;
      if ((await readFile(this.#path, 'utf8').catch(() => '')) !== text) await replaceFile(this.#path, text);
    } catch (error) {
      if (token === this.#token) this.#token = '';
      throw error;
    }
  }
}
