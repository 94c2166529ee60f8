/** The check before each stop of a rolling restart, and at its end. The command and the hosts both make it. */

import type { Client } from '../../src/client/client.ts';
import type { KeyValue } from '../../src/client/kv/key-value.ts';
import type { CallOptions } from '../../src/client/options.ts';
import { poll } from '../../src/lib/process/retry.ts';
import { durationText } from '../../src/lib/text/duration.ts';
import { type HostResponse, responsePrefix } from './restart-messages.ts';

export const POLL_INTERVAL_MS = 250;

export interface RespondingHost extends HostResponse {
  /** Key of its responses. */
  readonly key: string;
  readonly modRevision: number;
}

/** Reads each host's latest response to the command that has this lease. */
export async function readResponses(
  client: Client,
  service: string,
  lease: KeyValue['lease'],
  call?: CallOptions,
): Promise<readonly RespondingHost[]> {
  const hosts: RespondingHost[] = [];
  for await (const entry of client.kv.scan({ prefix: responsePrefix(service) }, call)) {
    const { key, modRevision } = entry;
    if (entry.lease === lease)
      hosts.push({ ...(JSON.parse(entry.text()) as HostResponse), key, modRevision });
  }
  return hosts;
}

/** Returns the response that explains a failure, preferably from the host of the failed instance. */
function findFailed(hosts: readonly RespondingHost[]): RespondingHost | undefined {
  const failed = hosts.filter(({ state }) => state === 'failed');
  return failed.find(({ failedHost }) => failedHost === undefined) ?? failed[0];
}

/**
 * Waits up to `waitMs` until all replaced instances are healthy. Resolves to the host on which one has exited or is
 * not, with the `failure`. Only new responses count, since a host that has died cannot report that.
 */
export async function checkReplaced(
  read: () => Promise<readonly RespondingHost[]>,
  waitMs: number,
): Promise<RespondingHost | undefined> {
  const endMs = performance.now() + waitMs;
  const outdated = new Set((await read()).map(({ modRevision }) => modRevision));
  const faultOf = ({ replaced, replacedFault, modRevision }: RespondingHost): string => {
    if (replaced === 0) return '';
    return outdated.has(modRevision) ? 'its host has stopped reporting' : replacedFault;
  };
  const { failed } = await poll({ delayMs: POLL_INTERVAL_MS }, async () => {
    const hosts = await read();
    const failed = findFailed(hosts);
    const unhealthy = hosts.find((host) => faultOf(host) !== '');
    if (failed !== undefined || unhealthy === undefined) return { failed };
    if (performance.now() < endMs) return undefined;
    const failure = `is no longer healthy, and has not recovered within ${durationText(waitMs)}: ${faultOf(unhealthy)}`;
    return { failed: { ...unhealthy, failure } };
  });
  return failed;
}
