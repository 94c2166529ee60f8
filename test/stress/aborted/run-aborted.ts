import { setTimeout } from 'node:timers/promises';
import { waitUntil } from '../../../cluster/wait-until.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { GatewayDeployment } from '../../system/processes/gateway/gateway-deployment.ts';
import type { GatewayProcess, ProcessResourceUsage } from '../../system/processes/gateway/gateway-process.ts';
import type { HttpVersion } from '../../system/processes/gateway/http-versions.ts';
import { AbortingClient } from './aborting-client.ts';
import { findLeaks, formatResourceUsage } from './find-leaks.ts';
import { Http1LoadConnection } from './http1-load-connection.ts';
import { Http2LoadConnection } from './http2-load-connection.ts';
import { Instance } from './instance.ts';
import type { LoadConnection } from './load-connection.ts';

export interface AbortedOptions {
  readonly requests: number;
  /** Number of requests after which the gateway is first measured. By then, its code is compiled. */
  readonly warmUp: number;
  readonly seed: number;
  /** HTTP versions that the clients use, assigned round-robin. */
  readonly versions: readonly HttpVersion[];
  readonly say: (line: string) => void;
}

export interface AbortedResult {
  readonly aborted: number;
  /** Resource usage of the idle gateway after the warm-up. */
  readonly before: ProcessResourceUsage;
  /** Resource usage after all requests. */
  readonly after: ProcessResourceUsage;
  /** Leaked resources, wrong responses to complete requests, and the gateway's output on stderr. */
  readonly problems: readonly string[];
}

const ABORTED_SHARE = 0.1;
const CLIENTS = 64;
/** Number of clients that share an HTTP/2 connection. */
const CLIENTS_PER_SESSION = 4;
const REPORTS = 20;
const PROBLEMS_MAX = 20;
const TIMEOUT_MS = 90_000;
/** Time for which increased resource usage may be due to the gateway's background tasks. */
const GROWN_MS = 20_000;

/** Sends requests through a gateway, aborts a tenth of them, and compares the gateway's resource usage before and after. */
export async function runAborted(options: AbortedOptions): Promise<AbortedResult> {
  await using deployment = await GatewayDeployment.start();
  const gateway = deployment.first;
  const instances = (['1.1', '1.1', '2', '2'] as const).map((version) => new Instance(version));
  try {
    const urls = await Promise.all(instances.map((instance) => instance.start()));
    await deployment.apply({
      routes: ['a', 'b'].map((to) => ({ path: `/${to}/*`, to })),
      services: { a: { urls: urls.slice(0, 2) }, b: { urls: urls.slice(2), protocol: 'h2' } },
    });
    const crowd = new LoadGenerator(gateway, options);
    const measure = async (until: number): Promise<ProcessResourceUsage> => {
      await crowd.sendUntil(until);
      await untilUnused(instances);
      await untilStandbyConnected(deployment);
      return idleResourceUsage(gateway);
    };
    const before = await measure(options.warmUp);
    const after = await leastGrown(before, await measure(options.requests), gateway);
    const problems = [...crowd.problems, ...findLeaks(before, after), ...gateway.complaints];
    return { aborted: crowd.aborted, before, after, problems };
  } finally {
    for (const instance of instances) instance.close();
  }
}

/** Returns, for each client, the connection for its complete requests. */
function connectionsFor(url: string, versions: readonly HttpVersion[]): readonly LoadConnection[] {
  const groups = Array.from({ length: CLIENTS / CLIENTS_PER_SESSION }, (_, at) => {
    const shared = versions[at % versions.length] === '2' ? new Http2LoadConnection(url) : undefined;
    return Array.from({ length: CLIENTS_PER_SESSION }, () => shared ?? new Http1LoadConnection(new URL(url)));
  });
  return groups.flat();
}

/** Many concurrent clients. */
class LoadGenerator {
  aborted = 0;
  readonly problems: string[] = [];
  readonly #gateway: GatewayProcess;
  readonly #options: AbortedOptions;
  readonly #random: SeededRandom;
  readonly #clients: readonly AbortingClient[];
  #begun = 0;

  constructor(gateway: GatewayProcess, options: AbortedOptions) {
    this.#gateway = gateway;
    this.#options = options;
    this.#random = new SeededRandom(options.seed);
    this.#clients = connectionsFor(gateway.url, options.versions).map(
      (speaker) => new AbortingClient(gateway.url, this.#random.fork(), speaker),
    );
  }

  /** Sends requests until the total reaches `count`, then closes all connections. */
  async sendUntil(count: number): Promise<void> {
    await Promise.all(
      this.#clients.map(async (visitor) => {
        while (this.#begun < count) await this.#send(visitor);
        visitor.rest();
      }),
    );
  }

  async #send(visitor: AbortingClient): Promise<void> {
    this.#begun++;
    if (this.#begun % Math.ceil(this.#options.requests / REPORTS) === 0) await this.#report(this.#begun);
    if (this.#random.chance(ABORTED_SHARE)) {
      this.aborted++;
      return visitor.abort();
    }
    const problem = await visitor.ask();
    if (problem !== undefined && this.problems.length < PROBLEMS_MAX) this.problems.push(problem);
  }

  async #report(begun: number): Promise<void> {
    const { requests, say } = this.#options;
    const holdings = formatResourceUsage(await this.#gateway.holdings());
    say(`${begun} of ${requests} requests, ${this.aborted} aborted: ${holdings}`);
  }
}

/** Waits until the gateway has closed its idle connections to the instances, which takes a few seconds. */
async function untilUnused(instances: readonly Instance[]): Promise<void> {
  await waitUntil({ what: 'the end of all connections', timeoutMs: TIMEOUT_MS }, async () => {
    const open = await Promise.all(instances.map((instance) => instance.connections()));
    return open.every((count) => count === 0) ? true : undefined;
  });
}

/** Waits until the gateway has opened its standby connection to each follower, some seconds after its start. */
async function untilStandbyConnected({ cluster }: GatewayDeployment): Promise<void> {
  await waitUntil({ what: "the gateway's standby connections", timeoutMs: TIMEOUT_MS }, async () => {
    const reports = await cluster.report();
    const connected = reports.filter(({ status }) => (status?.counts['standbyConnections'] ?? 0) > 0);
    return connected.length >= cluster.ids.length - 1 ? true : undefined;
  });
}

/**
 * Repeats the measurement while the gateway holds more than before. Two of its background tasks may happen to overlap,
 * but they finish soon, whereas a leak remains.
 */
async function leastGrown(
  before: ProcessResourceUsage,
  first: ProcessResourceUsage,
  gateway: GatewayProcess,
): Promise<ProcessResourceUsage> {
  const endMs = performance.now() + GROWN_MS;
  let after = first;
  while (findLeaks(before, after).length > 0 && performance.now() < endMs) {
    await setTimeout(100);
    after = await idleResourceUsage(gateway);
  }
  return after;
}

/**
 * Measures the gateway between its background tasks. It calls the store every few seconds, and a deadline timer for
 * those calls runs from its fourth second on. It also writes its configuration file occasionally.
 */
async function idleResourceUsage(gateway: GatewayProcess): Promise<ProcessResourceUsage> {
  return waitUntil({ what: 'a gateway between its own tasks', timeoutMs: TIMEOUT_MS }, async () => {
    const holdings = await gateway.holdings();
    const { Timeout = 0, FSReqPromise = 0, CloseReq = 0 } = holdings.resources;
    return Timeout > 0 && FSReqPromise + CloseReq === 0 ? holdings : undefined;
  });
}
