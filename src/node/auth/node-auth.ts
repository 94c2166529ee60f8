import type { IncomingMessage } from 'node:http';
import { getSecret, readAuth } from '../../core/machine/store/auth/auth-records.ts';
import { AUTH } from '../../core/machine/store/auth/auth-requests.ts';
import type { RecordTree } from '../../core/records/record-tree.ts';
import type { Replica } from '../../core/replica/replica.ts';
import type { Restored } from '../../core/replica/shared/restored.ts';
import { LACKS_STATE } from '../../lib/base/error-reason.ts';
import { type EventLog, withoutRepeats } from '../event-log.ts';
import { type NodeHttpResponse, type HttpRoute, refusal } from '../http/http.ts';
import {
  type NetworkCaller,
  Authenticator,
  type AuthenticatorOptions,
  refusalBy,
  type AuthenticationResult,
} from './authenticator.ts';
import { searchToken } from './login-tokens.ts';
import { OperatorFile } from './operator-file.ts';

export interface NodeAuthOptions extends AuthenticatorOptions {
  readonly directory: string;
  readonly restored: Restored;
  readonly log: EventLog;
  /** See `AppliedState.knowsPermissions`. */
  readonly knowsPermissions: () => boolean;
  /** See `AppliedState.isRecovered`. */
  readonly isRecovered: () => boolean;
}

type FollowedState = Pick<Replica, 'records' | 'isSnapshotUnstored'>;

/**
 * Parts of the admin API that are authorized by the stored state even if, after a restart, that state may lack a
 * revocation. Operators need these parts to diagnose a node that cannot recover.
 */
const DIAGNOSTIC_PARTS: readonly string[] = ['status', 'metrics'];

/** Parts that a restarted node refuses to everyone until it has caught up, since its state may lack acknowledged writes. */
const DATA_PARTS: readonly string[] = ['backup', 'audit'];

const NOT_CAUGHT_UP = 'this node has restarted, and has not caught up with a leader yet';

/** Authentication and authorization (RBAC) at the entry points of one node. */
export class NodeAuth {
  readonly authenticator: Authenticator;
  readonly #file: OperatorFile;
  readonly #log: EventLog;
  readonly #records: AuthenticatorOptions['records'];
  readonly #knowsPermissions: () => boolean;
  readonly #isRecovered: () => boolean;
  #authState: object | undefined;
  /** Whether the secret may have changed since the last update of the operator token's file. */
  #isFileDue = false;

  constructor({ restored, ...options }: NodeAuthOptions) {
    this.authenticator = new Authenticator(options);
    this.authenticator.follow(restored.tree);
    this.#file = new OperatorFile(options.directory);
    this.#log = withoutRepeats(options.log);
    this.#records = options.records;
    this.#knowsPermissions = options.knowsPermissions;
    this.#isRecovered = options.isRecovered;
  }

  /** Checks the state after each batch of inputs. Returns whether any user or permission has changed. */
  follow({ records, isSnapshotUnstored }: FollowedState): boolean {
    const authState = readAuth(records.space(AUTH));
    // `readAuth` returns the same cached object until the records change.
    const hasChanged = authState !== this.#authState;
    this.#authState = authState;
    if (hasChanged) this.authenticator.follow(records);
    this.#isFileDue ||= hasChanged;
    // The log lacks a secret that came in a snapshot, so a crash before that snapshot is stored would undo the change.
    if (this.#isFileDue && !isSnapshotUnstored) this.#updateFile(records);
    return hasChanged;
  }

  #updateFile(records: RecordTree): void {
    this.#isFileDue = false;
    this.#file.follow(getSecret(records.space(AUTH))).catch((error: unknown) => {
      this.#log.warn('operator token not stored', { message: String(error) });
    });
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

  /** Whether this node's state is current enough to authorize a caller. Even the operator token may have been replaced. */
  canAuthorize(): boolean {
    return this.#knowsPermissions();
  }

  /** Authenticates like `admit`, but refuses retryably while the stored state may lack a revocation. */
  async admitIfCurrent(request: IncomingMessage, caller: NetworkCaller): Promise<AuthenticationResult> {
    const pending = this.admit(request, caller);
    const authentication = pending instanceof Promise ? await pending : pending;
    if ('refusal' in authentication || this.canAuthorize()) return authentication;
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
    if (message !== undefined) return refusal(403, 'DENIED', message);
    const isBehind = DATA_PARTS.includes(part) && !this.#isRecovered();
    return isBehind ? refusal(503, 'TOO_BUSY', NOT_CAUGHT_UP) : undefined;
  }
}
