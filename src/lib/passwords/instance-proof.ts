/**
 * Proofs with which a caller reads the recorded requests of a gateway or service, without sending it any credentials.
 *
 * 1. A node gives the caller a short-lived random key, and remembers who has it.
 * 2. For each instance, the caller signs that instance's name with the key. The result is a proof.
 * 3. The instance asks that node whether the proof is valid for its own name. It can use the proof for nothing else.
 */

import { createHmac } from 'node:crypto';
import type { NodeId } from '../base/flavor.ts';

/** Path at which a node responds with a `ProofKey`. */
export const PROOF_KEY_PATH = '/proof-key';
/** Path at which a node responds with a `ProofDecision`. Its query has `proof`, `service` and `instance`. */
export const PROOF_PATH = '/proof';
/** Time in ms for which a key and its proofs are valid. */
export const PROOF_TTL_MS = 30_000;

const PROOF = /^([1-9]\d{0,14})\.([\w-]{1,64})\.[\w-]{43}$/;

export interface ProofKey {
  /** The only node that knows the key. */
  readonly nodeId: NodeId;
  readonly id: string;
  readonly secret: string;
}

/** The registry entry for which a proof is valid. */
export interface ProofAudience {
  readonly service: string;
  readonly id: string;
}

export interface ProofDecision {
  readonly nodeId: NodeId;
  /** Whether the proof is for this instance, and its caller may now look the instance up in the registry. */
  readonly isValid: boolean;
  /** Whether authentication is on. */
  readonly isEnforced: boolean;
}

/** Returns the proof for one instance, as `NODE.KEY.SIGNATURE`. */
export function signProof({ nodeId, id, secret }: ProofKey, audience: ProofAudience): string {
  const name = JSON.stringify([audience.service, audience.id]);
  return `${nodeId}.${id}.${createHmac('sha256', secret).update(name).digest('base64url')}`;
}

/** Returns which key a proof names, without verifying it; undefined if the text is no proof. */
export function parseProof(text: string): Omit<ProofKey, 'secret'> | undefined {
  const [, nodeId, id] = PROOF.exec(text) ?? [];
  return id === undefined ? undefined : { nodeId: Number(nodeId), id };
}
