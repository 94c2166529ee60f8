/** Issues keys for proofs, and verifies proofs: see `src/lib/passwords/instance-proof.ts`. */

import { randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { performance } from 'node:perf_hooks';
import { REGISTRY_REQUESTS } from '../../core/machine/features/registry/registry-requests.ts';
import { authMode, missingPermission } from '../../core/machine/root/auth/authorize.ts';
import { ANONYMOUS } from '../../core/machine/store/auth/auth-types.ts';
import type { RecordTree } from '../../core/records/record-tree.ts';
import { LACKS_STATE } from '../../lib/base/error-reason.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import { createLruCache, type LruCache } from '../../lib/cache/create-lru-cache.ts';
import {
  parseProof,
  PROOF_KEY_PATH,
  PROOF_PATH,
  PROOF_TTL_MS,
  type ProofKey,
  type ProofDecision,
  signProof,
} from '../../lib/passwords/instance-proof.ts';
import { type HttpRoute, type NodeHttpResponse, refusal } from '../http/http.ts';
import { type AuthenticatedClient, refusalBy } from './authenticator.ts';
import { isEqualInConstantTime } from './login-tokens.ts';
import type { WhoamiSource } from './whoami-route.ts';

export interface ProofSource extends Pick<WhoamiSource, 'admit'> {
  readonly nodeId: NodeId;
  /** Returns undefined while this node's state may lack a revocation. */
  readonly currentRecords: () => RecordTree | undefined;
}

interface IssuedKey {
  readonly key: ProofKey;
  readonly caller: AuthenticatedClient;
  readonly untilMs: number;
}

interface ProofState extends ProofSource {
  readonly issued: LruCache<string, IssuedKey>;
}

/** Maximum number of keys that a node remembers. Beyond it, the least recently used one becomes invalid. */
const ISSUED_KEYS_MAX = 1_000;
const ID_BYTES = 12;
const SECRET_BYTES = 32;

/** Creates the routes `GET /proof-key` and `GET /proof`. Keys are in this node's memory only. */
export function proofRoutes(source: ProofSource): readonly HttpRoute[] {
  const state = { ...source, issued: createLruCache<string, IssuedKey>(ISSUED_KEYS_MAX) };
  return [
    {
      path: PROOF_KEY_PATH,
      methods: ['GET'],
      access: { kind: 'public', reason: 'it authenticates its caller, and the key stands for no other user' },
      handle: (request) => issueKey(request, state),
    },
    {
      path: PROOF_PATH,
      methods: ['GET'],
      access: { kind: 'public', reason: 'it names no user, and only judges the proof that its caller has' },
      handle: (request) => verifyProof(request, state),
    },
  ];
}

async function issueKey(
  request: IncomingMessage,
  { admit, nodeId, issued }: ProofState,
): Promise<NodeHttpResponse> {
  const authentication = await admit(request);
  if ('refusal' in authentication) {
    const { status, code, message } = refusalBy(authentication);
    return refusal(status, code, message);
  }
  const id = randomBytes(ID_BYTES).toString('base64url');
  const key: ProofKey = { nodeId, id, secret: randomBytes(SECRET_BYTES).toString('base64url') };
  issued.set(id, { key, caller: authentication.principal, untilMs: performance.now() + PROOF_TTL_MS });
  return { status: 200, body: key };
}

function verifyProof(
  { url = '' }: IncomingMessage,
  { currentRecords, nodeId, issued }: ProofState,
): NodeHttpResponse {
  const tree = currentRecords();
  if (tree === undefined) return refusal(503, 'NO_LEADER', LACKS_STATE);
  const {
    proof = '',
    service = '',
    instance = '',
  } = Object.fromEntries(new URLSearchParams(url.split('?')[1]));
  const known = issued.get(parseProof(proof)?.id ?? '');
  const body: ProofDecision = {
    nodeId,
    isValid:
      known !== undefined &&
      performance.now() < known.untilMs &&
      isEqualInConstantTime(proof, signProof(known.key, { service, id: instance })) &&
      mayLookUp(tree, known.caller, service),
    isEnforced: authMode(tree) === 'on',
  };
  return { status: 200, body };
}

/** Whether the dashboard would show the service's requests to this caller now. With authentication, it needs a login. */
function mayLookUp(tree: RecordTree, caller: AuthenticatedClient, service: string): boolean {
  if (caller.invitation !== undefined || caller.revalidate() !== undefined) return false;
  if (authMode(tree) !== 'on') return true;
  const lookup = {
    kind: 'query',
    machine: REGISTRY_REQUESTS.name,
    body: { kind: 'lookup', service },
  } as const;
  return caller.user !== ANONYMOUS && missingPermission(tree, caller.user, lookup) === undefined;
}
