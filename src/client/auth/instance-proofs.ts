/** The caller's and the instance's side of proofs: see `src/lib/passwords/instance-proof.ts`. */

import type { IncomingMessage } from 'node:http';
import { performance } from 'node:perf_hooks';
import { json } from 'node:stream/consumers';
import type { NodeId } from '../../lib/base/flavor.ts';
import {
  parseProof,
  PROOF_KEY_PATH,
  PROOF_PATH,
  PROOF_TTL_MS,
  type ProofAudience,
  type ProofKey,
  type ProofDecision,
  signProof,
} from '../../lib/passwords/instance-proof.ts';
import { AbortScope } from '../../lib/process/abort-scope.ts';
import { waitAtMost } from '../../lib/process/retry.ts';
import { expectOk } from '../access/request-node.ts';
import type { Client } from '../client.ts';

/** Time in ms for which the nodes are asked in all. */
export const PROOF_TIMEOUT_MS = 3_000;
/** Time in ms after which the next node is asked too. */
const NEXT_NODE_MS = 250;

/** What the cluster says about a request to an instance. */
export type AccessDecision = Omit<ProofDecision, 'nodeId'>;

/** Signs proofs for a client's user. Use it for one task, since it does not notice that its key's node has stopped. */
export class ProofSigner {
  readonly #client: Client;
  #key: Promise<ProofKey | undefined> | undefined;
  #renewAtMs = 0;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Returns the proof for one instance; undefined if no node issues a key. */
  async sign(audience: ProofAudience): Promise<string | undefined> {
    if (performance.now() >= this.#renewAtMs) {
      this.#renewAtMs = performance.now() + PROOF_TTL_MS / 2;
      this.#key = askNodes(this.#client, { path: PROOF_KEY_PATH }, readJson<ProofKey>);
    }
    const key = await this.#key;
    return key && signProof(key, audience);
  }
}

/**
 * Asks the cluster about a request to an instance. Returns undefined if no node can decide.
 *
 * @param proof - as the caller has sent it; empty if there is none
 */
export async function verifyProof(
  client: Client,
  proof: string,
  { service, id: instance }: ProofAudience,
): Promise<AccessDecision | undefined> {
  // An in-memory store has no nodes, and so issues no keys.
  if (client.channel.request === undefined)
    return { isValid: false, isEnforced: (await client.auth.mode()) === 'on' };
  const member = parseProof(proof)?.nodeId;
  const query = new URLSearchParams(member === undefined ? {} : { proof, service, instance });
  return await askNodes(client, { path: `${PROOF_PATH}?${query.toString()}`, member }, async (response) => {
    const found = await readJson<ProofDecision>(response);
    return found.isValid || found.nodeId === (member ?? found.nodeId) ? found : undefined;
  });
}

async function readJson<Body>(response: IncomingMessage): Promise<Body> {
  return (await json(await expectOk(response))) as Body;
}

/** Asks one node after another, until `read` returns a result for a response. */
async function askNodes<Result>(
  client: Client,
  request: { readonly path: string; readonly member?: NodeId | undefined },
  read: (response: IncomingMessage) => Promise<Result | undefined>,
): Promise<Result | undefined> {
  using scope = new AbortScope().abortAfter(PROOF_TIMEOUT_MS);
  const { signal } = scope;
  const ask = async (endpoint: string): Promise<Result> => {
    const result = await read(await client.requestNode(endpoint, { ...request, method: 'GET', signal }));
    if (result === undefined) throw new Error(`${endpoint} cannot decide`);
    return result;
  };
  const attempts: Promise<Result>[] = [];
  const first = (): Promise<Result | undefined> => Promise.any(attempts).catch(() => undefined);
  for (const endpoint of client.endpoints) {
    attempts.push(ask(endpoint));
    const result = await waitAtMost(first(), NEXT_NODE_MS);
    if (result !== undefined) return result;
  }
  return await waitAtMost(first(), PROOF_TIMEOUT_MS);
}
