import { json, text } from 'node:stream/consumers';
import type { NodeId } from '../src/lib/base/flavor.ts';
import { isObject } from '../src/lib/base/is-object.ts';
import { sendRequest } from '../src/lib/process/send-request.ts';
import type { NodeStatus } from '../src/wire/client-frames.ts';
import { ClusterError } from './cluster-error.ts';
import { probeStatus } from './probe-status.ts';

const RESPONSE_TIMEOUT_MS = 1_000;
/** Longer than for a status, since a timeout fails the command, and the host may only be busy. */
const CUT_TIMEOUT_MS = 10_000;

/**
 * Fetches a node's status; undefined if it does not respond in time.
 *
 * @param token - authenticates the caller, if the cluster requires it
 */
export async function fetchStatus(address: string, token?: string): Promise<NodeStatus | undefined> {
  try {
    for (const headers of authHeaderCandidates(token)) {
      const signal = AbortSignal.timeout(RESPONSE_TIMEOUT_MS);
      const response = await sendRequest({
        url: new URL(`http://${address}/health`),
        headers,
        signal,
        agent: false,
      });
      const found: unknown = await json(response);
      // A local cluster's processes may be of any release, and must be listed so that they can be stopped.
      if (isStatus(found)) return { ...found, counts: { ...found.counts } };
    }
  } catch {
    // The node is down, paused or still starting.
  }
  return undefined;
}

/** Whether a node responds, and refuses anonymous callers. */
export async function demandsToken(address: string): Promise<boolean> {
  const signal = AbortSignal.timeout(RESPONSE_TIMEOUT_MS);
  return (await probeStatus(`http://${address}/whoami`, signal).catch(() => undefined)) === 401;
}

/**
 * Returns the headers to try in turn: first with the token, then without. A node that has been partitioned since its
 * start has not applied its log, so it does not know the token and does not require one.
 */
function authHeaderCandidates(token: string | undefined): readonly Readonly<Record<string, string>>[] {
  return token === undefined ? [{}] : [{ authorization: `Bearer ${token}` }, {}];
}

function isStatus(value: unknown): value is NodeStatus {
  return isObject(value) && 'role' in value && 'term' in value;
}

/**
 * Injects a network partition: makes a node close its connections to and from the nodes in `cut`, until the next call.
 * Returns false if the node cannot authenticate any caller, since it has not caught up after its start.
 */
export async function postCut(
  address: string,
  cut: readonly NodeId[],
  token: string | undefined,
): Promise<boolean> {
  const body = JSON.stringify({ cutTo: cut, cutFrom: cut });
  let refusal = '';
  let isBehind = false;
  for (const way of authHeaderCandidates(token)) {
    const headers = { 'content-type': 'application/json', ...way };
    const signal = AbortSignal.timeout(CUT_TIMEOUT_MS);
    const url = new URL(`http://${address}/faults`);
    const response = await sendRequest({ url, method: 'POST', headers, body, signal, agent: false }).catch(
      () => {
        throw new ClusterError(
          'node-failed',
          `the node at ${address} did not confirm the partition; repeat the command`,
        );
      },
    );
    refusal = `${response.statusCode} ${await text(response)}`;
    if (refusal.startsWith('2')) return true;
    isBehind ||= response.statusCode === 503;
  }
  if (isBehind) return false;
  throw new ClusterError('node-failed', `the node at ${address} refused the partition: ${refusal}`);
}
