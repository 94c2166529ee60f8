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
  type NetworkCaller,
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

/**
 * Parts of the admin API that are authorized by the stored state even if, after a restart, that state may lack a
 * revocation. Operators need these parts to diagnose a node that cannot recover.
 */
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
    const authState = readAuth(tree.space(AUTH));
    // `readAuth` returns the same cached object until the records change.
    if (authState === this.#authState) return false;
    this.#authState = authState;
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
  admit(
    { headers }: IncomingMessage,
    caller: NetworkCaller,
  ): AuthenticationResult | Promise<AuthenticationResult> {
    const { authorization } = headers;
    const authentication = this.authenticator.admit({ ...caller, authorization });
    if (authorization === undefined) return authentication;
    const logged = (result: AuthenticationResult): AuthenticationResult => this.#logRejection(result, caller);
    return authentication instanceof Promise ? authentication.then(logged) : logged(authentication);
  }

  /**
   * Whether this node's state is current enough to authorize the user. Always true for the operator, who must be able
   * to repair a node that cannot recover.
   */
  canAuthorize({ user }: Principal): boolean {
    return user === OPERATOR || this.#knowsPermissions();
  }

  /** Authenticates like `admit`, but refuses retryably while the stored state may lack a revocation. */
  async admitIfCurrent(request: IncomingMessage, caller: NetworkCaller): Promise<AuthenticationResult> {
    const pending = this.admit(request, caller);
    const authentication = pending instanceof Promise ? await pending : pending;
    if ('refusal' in authentication || this.canAuthorize(authentication.principal)) return authentication;
    return { refusal: LACKS_STATE, isUnsure: true };
  }

  /** Logs each rejected token, since the caller may be guessing. */
  #logRejection(authentication: AuthenticationResult, { address }: NetworkCaller): AuthenticationResult {
    if ('refusal' in authentication && authentication.isUnsure !== true)
      this.#log.warn('token refused', { remoteAddress: address, message: authentication.refusal });
    return authentication;
  }

  /** Authorizes an HTTP request. Returns the error response, or undefined if the sender may use the route. */
  async checkRequest(
    request: IncomingMessage,
    caller: NetworkCaller,
    { access }: HttpRoute,
  ): Promise<NodeHttpResponse | undefined> {
    if (access.kind === 'public') return undefined;
    const { may, part } = access;
    const authentication = DIAGNOSTIC_PARTS.includes(part)
      ? await this.admit(request, caller)
      : await this.admitIfCurrent(request, caller);
    if ('refusal' in authentication) {
      const { status, code, message } = refusalBy(authentication);
      const response = refusal(status, code, message);
      return status === 401 ? { ...response, headers: { 'www-authenticate': 'Bearer' } } : response;
    }
    const message = this.authenticator.checkPermission(authentication.principal, may, part);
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
    // Skip this write if a newer token has been queued meanwhile.
    if (token !== this.#token) return;
    try {
      // Do not rewrite a file that already has this token: a local cluster finds the newest token by the files'
      // modification times.
      const text = `${token}\n`;
      if ((await readFile(this.#path, 'utf8').catch(() => '')) !== text) await replaceFile(this.#path, text);
    } catch (error) {
      if (token === this.#token) this.#token = '';
      throw error;
    }
  }
}
