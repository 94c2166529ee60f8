import type { IncomingMessage } from 'node:http';
import { type AccessDecision, verifyProof } from '../../client/auth/instance-proofs.ts';
import type { Client } from '../../client/client.ts';
import { isTrustedCaller } from '../../lib/process/is-trusted-caller.ts';
import { PROOF_HEADER } from '../handled-request.ts';
import { hasOwnHost } from './has-own-host.ts';
import { sendUncached, type TextResponse } from './send-uncached.ts';

export interface RequestsGuardOptions {
  /** Undefined for a gateway that runs without a store, and so without authentication. */
  readonly client: Client | undefined;
  /** The services under which the instance is registered. */
  readonly services: readonly string[];
  readonly id: string;
  readonly trustedNetwork?: boolean | undefined;
}

type GuardedRequest = Pick<IncomingMessage, 'headers' | 'socket'>;
type Refusal = readonly [status: number, message: string];

/** Maximum number of requests about which an instance asks the nodes at once. */
const VERIFICATIONS_MAX = 32;

const WITHOUT_STORE: AccessDecision = { isValid: false, isEnforced: false };
const BUSY: Refusal = [503, 'too many callers are being checked: try again'];
const UNDECIDED: Refusal = [503, 'no node can check the caller now: try again later'];
const REFUSED: Refusal = [403, 'read the recorded requests with `npx kvorum trace`, or in the dashboard'];

/** Shows an instance's recorded requests only to those whom the dashboard admits, since paths may contain secrets. */
export class RequestsGuard {
  readonly #options: RequestsGuardOptions;
  #verifications = 0;

  constructor(options: RequestsGuardOptions) {
    this.#options = options;
  }

  /** Responds to an internal caller with this JSON, or with the reason why it may not read it. */
  async respond(request: GuardedRequest, response: TextResponse, json: string): Promise<void> {
    const refusal = await this.#check(request);
    if (refusal === undefined) sendUncached(response, 200, json, 'application/json');
    else sendUncached(response, refusal[0], `${refusal[1]}\n`);
  }

  async #check(request: GuardedRequest): Promise<Refusal | undefined> {
    if (this.#verifications === VERIFICATIONS_MAX) return BUSY;
    this.#verifications++;
    const decision = await this.#verify(request).finally(() => this.#verifications--);
    if (decision === undefined) return UNDECIDED;
    if (decision.isValid) return undefined;
    const { trustedNetwork } = this.#options;
    const isTrusted = isTrustedCaller(request, { trustedNetwork }) && hasOwnHost(request, { trustedNetwork });
    return isTrusted && !decision.isEnforced ? undefined : REFUSED;
  }

  async #verify({ headers }: GuardedRequest): Promise<AccessDecision | undefined> {
    const { client, services, id } = this.#options;
    if (client === undefined) return WITHOUT_STORE;
    const [, proof = '', service = ''] = /^(\S+) (.+)$/.exec(String(headers[PROOF_HEADER] ?? '')) ?? [];
    return verifyProof(client, services.includes(service) ? proof : '', { service, id });
  }
}
