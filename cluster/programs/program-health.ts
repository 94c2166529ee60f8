import { networkInterfaces } from 'node:os';
import { HEALTH_PATH, NO_RESPONSE } from '../../src/http/grpc-health.ts';
import { formatHostPort } from '../../src/lib/text/format-host-port.ts';
import { isOpen } from '../ports.ts';
import { probeStatus } from '../probe-status.ts';
import type { HealthCheck } from '../supervisor/instance-report.ts';

const LOCAL = '127.0.0.1';
const RESPONSE_TIMEOUT_MS = 1_000;
/** Number of consecutive failed health checks, one per second, before a warning. It allows for slow application starts. */
const FAILURES_BEFORE_WARNING = 5;

export interface HealthOptions {
  /** Returns the address at which callers reach the application. */
  readonly address: () => string;
  /** Port on which the application listens on this host. A worker has none, and passes every check. */
  readonly port: number | undefined;
  /** Health check path that responds with 2xx while the application is healthy. Without it, an open port is enough. */
  readonly path: string | undefined;
  /** Protocol that the instance declares in its metadata. Without one, HTTP/2 and gRPC are tried if HTTP/1 is refused. */
  readonly protocol: string | undefined;
  /** Called once per outage with the reason why the health check fails. */
  readonly onFault: (problem: string) => void;
}

/** Health check that determines whether an application can accept requests. */
export class ProgramHealth {
  readonly #options: HealthOptions;
  #consecutiveFailures = 0;
  /** Why the last health check failed; undefined if it passed. */
  problem: string | undefined;

  constructor(options: HealthOptions) {
    this.#options = options;
  }

  /**
   * The host to probe. It is the advertised address, because callers cannot reach an application that listens
   * elsewhere. If that address does not belong to this host, the loopback address is probed instead.
   */
  get #host(): string {
    const address = this.#options.address();
    return isLocalAddress(address) ? address : LOCAL;
  }

  /** Whether any process listens on the port. */
  async isOpen(): Promise<boolean> {
    const { port } = this.#options;
    return port !== undefined && isOpen(port, this.#host);
  }

  get kind(): HealthCheck {
    const { port, path } = this.#options;
    return port === undefined ? 'process' : path === undefined ? 'port' : 'path';
  }

  async check(): Promise<boolean> {
    const problem = await this.#findProblem();
    this.problem = problem;
    this.#consecutiveFailures = problem === undefined ? 0 : this.#consecutiveFailures + 1;
    if (problem !== undefined && this.#consecutiveFailures === FAILURES_BEFORE_WARNING)
      this.#options.onFault(problem);
    return problem === undefined;
  }

  async #findProblem(): Promise<string | undefined> {
    const { port, path, protocol } = this.#options;
    if (port === undefined) return undefined;
    if (!(await this.isOpen())) return `nothing is listening on ${formatHostPort(this.#host, port)}`;
    if (path === undefined) return undefined;
    // Prefer the loopback address: some frameworks reject unknown host names, but all accept loopback.
    const host = (await isOpen(port)) ? LOCAL : this.#host;
    const absolute = path.startsWith('/') ? path : `/${path}`;
    const url = `http://${formatHostPort(host, port)}${absolute}`;
    if (protocol === 'grpc' || protocol === 'h2') return http2Fault(host, port, absolute, protocol);
    const signal = AbortSignal.timeout(RESPONSE_TIMEOUT_MS);
    try {
      const status = await probeStatus(url, signal);
      return status < 300 ? undefined : `${url} responds with ${status}`;
    } catch {
      const silence = `${url} does not respond`;
      if (signal.aborted) return silence;
      const problem = await http2Fault(host, port, absolute, 'grpc', silence);
      if (problem === undefined || (await http2Fault(host, port, absolute, 'h2')) === undefined)
        return undefined;
      return problem;
    }
  }
}

/**
 * Checks an HTTP/2 server. For gRPC, the path names a service of `grpc.health.v1`, and `/` the whole server.
 *
 * @param silence - the result if the server does not respond, for a caller that does not know its protocol
 */
async function http2Fault(
  address: string,
  port: number,
  path: string,
  protocol: 'grpc' | 'h2',
  silence?: string,
): Promise<string | undefined> {
  const { checkHttp2Health } = await import('../../src/apps/gateway/instances/http2-health.ts');
  const { POOL_LIMITS } = await import('../../src/http/forwarding/instance-exchange.ts');
  const isGrpc = protocol === 'grpc';
  const request = { path: isGrpc && path === HEALTH_PATH ? '/' : path, isGrpc };
  const problem = await checkHttp2Health({ address, port }, request, POOL_LIMITS);
  if (problem === undefined) return undefined;
  if (problem === NO_RESPONSE && silence !== undefined) return silence;
  return `the ${isGrpc ? 'gRPC' : 'HTTP/2'} health check of ${path} at ${formatHostPort(address, port)} fails: ${problem}`;
}

function isLocalAddress(address: string): boolean {
  const own = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
  return address.startsWith('127.') || own.some((each) => each.address === address);
}
