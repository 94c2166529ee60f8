import { writeFile } from 'node:fs/promises';
import { waitUntil } from '../../../cluster/wait-until.ts';
import { nginxText } from '../../../src/apps/gateway/export/nginx-text.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { freePorts } from '../../support/free-ports.ts';
import { ExternalProxy } from '../../system/peers/external-proxy.ts';
import { GatewayDeployment } from '../../system/processes/gateway/gateway-deployment.ts';
import type { HttpVersion } from '../../system/processes/gateway/http-versions.ts';
import { Http2Caller } from './http2-caller.ts';
import { drawRequest, type OrdinaryRequest, smallerRequests, writeRequest } from './ordinary-request.ts';
import { type RawResponse, RawConnection } from './raw-connection.ts';
import { RecordingServices } from './recording-services.ts';
import { differences, type ProxyResult } from './rules.ts';
import { nginxSettings, ROUTES } from './same-routes.ts';

export interface LikeNginxOptions {
  readonly requests: number;
  /** Seed of the first request. Each further request uses the next seed. */
  readonly seed: number;
  /** HTTP versions that the requests use in rotation. */
  readonly versions: readonly HttpVersion[];
  readonly say: (line: string) => void;
}

/** Where a proxy listens. All lanes share its HTTP/2 connection. */
interface Proxy {
  /** Port for HTTP/1. */
  readonly port: number;
  readonly http2: Http2Caller;
}

/** Number of requests in flight. */
const LANES = 32;
const REPORTS = 10;
const PROBLEMS_MAX = 20;
const TIMEOUT_MS = 60_000;

/** Differential test: sends each request through a gateway and through nginx, and describes where they differ. */
export async function runLikeNginx(options: LikeNginxOptions): Promise<readonly string[]> {
  const services = new RecordingServices();
  try {
    const ports = await Promise.all(ROUTES.map(async ({ to }) => [to, await services.start(to)] as const));
    await using deployment = await GatewayDeployment.start();
    const urls = ports.map(([service, port]) => [service, { urls: [`http://127.0.0.1:${port}`] }] as const);
    await deployment.apply({ shop: false, routes: ROUTES, services: Object.fromEntries(urls) });
    const [http2Port = 0] = await freePorts(1);
    await using nginx = await ExternalProxy.create('nginx', nginxSettings({ http2Port }));
    const exported = ports.map(([service, port]) => ({
      service,
      servers: [{ address: '127.0.0.1', port, weight: 1 }],
      unknownHosts: [],
    }));
    await writeFile(nginx.exported, nginxText(exported));
    await nginx.check();
    nginx.start();
    await waitUntil({ what: 'a running nginx', timeoutMs: TIMEOUT_MS }, async () =>
      (await nginx.ask()).status === 0 ? undefined : true,
    );
    services.arrivals.clear();
    const port = Number(new URL(deployment.url).port);
    const proxies = [
      { port, http2: new Http2Caller(port) },
      { port: nginx.port, http2: new Http2Caller(http2Port) },
    ] as const;
    const problems = await compareAll(options, services, proxies);
    for (const { http2 } of proxies) http2.close();
    return problems;
  } finally {
    services.close();
  }
}

async function compareAll(
  { requests, seed, versions, say }: LikeNginxOptions,
  services: RecordingServices,
  [gateway, nginx]: readonly [Proxy, Proxy],
): Promise<readonly string[]> {
  const problems: string[] = [];
  const startMs = performance.now();
  let begun = 0;
  const run = async (): Promise<void> => {
    const lane = new Lane(services, new DualProtocolCaller(gateway), new DualProtocolCaller(nginx));
    while (begun < requests && problems.length < PROBLEMS_MAX) {
      const own = seed + begun++;
      if (begun % Math.ceil(requests / REPORTS) === 0)
        say(
          `${begun} of ${requests} requests, ${Math.round((begun * 1_000) / (performance.now() - startMs))} a second`,
        );
      const request = inVersion(drawRequest(new SeededRandom(own), own), versions[own % versions.length]);
      const found = await lane.compare(request);
      if (found.length > 0) problems.push(`seed ${own}${await lane.explain(request, found)}`);
    }
    lane.close();
  };
  await Promise.all(Array.from({ length: LANES }, run));
  if (services.arrivals.size > 0)
    problems.push(`${services.arrivals.size} requests arrived without an answer`);
  return problems;
}

/** Sends each request of a lane over the HTTP version that the request specifies. */
class DualProtocolCaller {
  readonly #http1: RawConnection;
  readonly #http2: Http2Caller;

  constructor({ port, http2 }: Proxy) {
    this.#http1 = new RawConnection(port);
    this.#http2 = http2;
  }

  ask(request: OrdinaryRequest): Promise<RawResponse> {
    return request.version === '2' ? this.#http2.ask(request) : this.#http1.ask(writeRequest(request));
  }

  close(): void {
    this.#http1.close();
  }
}

/** Sets the HTTP version of a request. An HTTP/1.0 request keeps its version, because such a client knows no other. */
function inVersion(request: OrdinaryRequest, version: HttpVersion = '1.1'): OrdinaryRequest {
  return request.version === '1.0' ? request : { ...request, version };
}

/** One concurrent worker, which sends each request through both proxies and compares the results. */
class Lane {
  readonly #services: RecordingServices;
  readonly #gateway: DualProtocolCaller;
  readonly #nginx: DualProtocolCaller;

  constructor(services: RecordingServices, gateway: DualProtocolCaller, nginx: DualProtocolCaller) {
    this.#services = services;
    this.#gateway = gateway;
    this.#nginx = nginx;
  }

  async compare(request: OrdinaryRequest): Promise<readonly string[]> {
    const [ours, theirs] = await Promise.all([this.#gateway.ask(request), this.#askNginx(request)]);
    return differences(writeRequest(request).head, this.#passage(ours), this.#passage(theirs));
  }

  /** Shrinks a request to the smallest one that still shows a difference, and describes that request. */
  async explain(request: OrdinaryRequest, first: readonly string[]): Promise<string> {
    let [smallest, found] = [request, await this.compare(request)];
    if (found.length === 0) return describe([', but not when it is sent again', ...first], request);
    let queue = [...smallerRequests(request)];
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      const left = await this.compare(next);
      if (left.length > 0) {
        smallest = next;
        found = left;
        queue = [...smallerRequests(next)];
      }
    }
    return describe(['', ...found], smallest);
  }

  close(): void {
    this.#gateway.close();
    this.#nginx.close();
  }

  /**
   * Retries once, because nginx silently closes the connection after a response that was sent before the request body ended.
   */
  async #askNginx(request: OrdinaryRequest): Promise<RawResponse> {
    const response = await this.#nginx.ask(request);
    return response.status === 'none' ? this.#nginx.ask(request) : response;
  }

  #passage(response: RawResponse): ProxyResult {
    const line = response.headers.find((each) => /^x-arrival: /i.test(each));
    const id = line?.slice('X-Arrival: '.length) ?? '';
    const arrival = this.#services.arrivals.get(id);
    this.#services.arrivals.delete(id);
    return { arrival, response };
  }
}

function describe(found: readonly string[], request: OrdinaryRequest): string {
  return [...found, ...writeRequest(request).head.trimEnd().split('\r\n')].join('\n  ');
}
