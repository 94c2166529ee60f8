import { expect, onTestFinished } from 'vitest';
import { connect } from '../../src/client/client.ts';
import type { Client } from '../../src/client/client.ts';
import type { ClientOptions, ConnectionEvent } from '../../src/client/options.ts';
import { refusingPorts } from '../support/refusing-ports.ts';
import { StoppedClock } from '../support/stopped-clock.ts';
import { TIMEOUT_MS } from '../support/until.ts';
import { ScriptedCluster } from './scripted-cluster.ts';

/** Starts a cluster and a client for it. Both are closed at the end of the test. */
export async function setUp(
  size = 3,
  options: Omit<ClientOptions, 'endpoints'> = {},
): Promise<{ readonly cluster: ScriptedCluster; readonly client: Client }> {
  const cluster = await ScriptedCluster.start(size);
  onTestFinished(() => cluster.close());
  return { cluster, client: clientOf(cluster.endpoints, options) };
}

/** Connects another client. It is closed at the end of the test. */
export function clientOf(
  endpoints: readonly string[],
  options: Omit<ClientOptions, 'endpoints'> = {},
): Client {
  const client = connect(endpoints, { timeoutMs: TIMEOUT_MS, ...options });
  onTestFinished(() => client.close());
  return client;
}

/**
 * Makes a call with a new client, whose timeout expires only after a connection event for which `isAwaited` returns
 * true. The call's error then describes that event, however slow the host is.
 */
export async function timeOutAfter<T>(
  isAwaited: (event: ConnectionEvent) => boolean,
  endpoints: readonly string[],
  call: (client: Client) => Promise<T>,
): Promise<T> {
  using clock = StoppedClock.ofClients();
  const timeoutMs = 20;
  const onConnection = (event: ConnectionEvent): void => {
    if (isAwaited(event)) clock.advance(timeoutMs);
  };
  return await call(clientOf(endpoints, { timeoutMs, onConnection }));
}

export function isUnreachable({ kind }: ConnectionEvent): boolean {
  return kind === 'unreachable';
}

/** Returns an endpoint that refuses connections until the end of the test. */
export async function refusingEndpoint(): Promise<string> {
  const { ports, release } = await refusingPorts(1);
  onTestFinished(release);
  return `127.0.0.1:${ports[0]}`;
}

/** Reads the next `count` items, or fewer if there are no more. */
export async function take<T>(items: AsyncIterator<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  while (taken.length < count) {
    const { done, value } = await items.next();
    if (done === true) break;
    taken.push(value);
  }
  return taken;
}

/**
 * Errors of a call whose short timeout expired without a leader. In a slow process, the call may not even have reached
 * a node.
 */
export const LEADERLESS: { readonly code: unknown } = {
  code: expect.stringMatching(/^(NO_LEADER|TIMEOUT|UNREACHABLE)$/),
};
