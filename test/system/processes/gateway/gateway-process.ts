import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { programPath } from '../../../../cluster/spawn-process.ts';
import type { GatewayReport } from '../../../../src/apps/gateway/traffic/gateway-report.ts';
import { probe } from '../../../support/probe.ts';
import { until } from '../../../support/until.ts';

const TIMEOUT_MS = 90_000;

/** Memory, files and listeners that a process holds after a garbage collection. */
export interface ProcessResourceUsage {
  readonly heapBytes: number;
  /** Memory of buffers, which is outside the heap. */
  readonly bufferBytes: number;
  readonly residentBytes: number;
  /** Peak resident memory of the process. */
  readonly residentBytesMax: number;
  readonly openFiles: number;
  /** CPU time of the process in ms. Time spent waiting on a busy host does not count. */
  readonly processorMs: number;
  /** Number of listeners on the `process` object. */
  readonly listeners: number;
  /** Number of open sockets, timers and other resources, by Node's name for them. */
  readonly resources: Readonly<Record<string, number>>;
}

/** Script preloaded into the gateway's process, which responds to each IPC message with the resource usage. */
const PROBE = `
  import { readdirSync, readFileSync } from 'node:fs';
  // On Linux, maxRSS includes the memory of the process that started this one.
  const residentBytesMax = () => {
    try {
      return Number(/VmHWM:\\s*(\\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]) * 1024;
    } catch {
      return process.resourceUsage().maxRSS * 1024;
    }
  };
  process.on('message', () => {
    for (let round = 0; round < 3; round++) gc();
    const { heapUsed, external, rss } = process.memoryUsage();
    const resources = {};
    for (const name of process.getActiveResourcesInfo()) resources[name] = (resources[name] ?? 0) + 1;
    const { user, system } = process.cpuUsage();
    process.send({
      processorMs: (user + system) / 1000,
      heapBytes: heapUsed,
      bufferBytes: external,
      residentBytes: rss,
      residentBytesMax: residentBytesMax(),
      openFiles: readdirSync('/dev/fd').length,
      listeners: process.eventNames().reduce((sum, name) => sum + process.listenerCount(name), 0),
      resources,
    });
  });
  process.channel.unref();`;

/** `kvorum gateway` as users run it: a separate process on a free local port. */
export class GatewayProcess implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #directory: string;
  readonly #stderr: readonly string[];

  private constructor(child: ChildProcess, directory: string, stderr: readonly string[]) {
    this.#child = child;
    this.#directory = directory;
    this.#stderr = stderr;
  }

  /** Starts a gateway, of this build or another, and waits until it listens. */
  static async start(endpoints: readonly string[], program: string = programPath()): Promise<GatewayProcess> {
    const directory = mkdtempSync(join(tmpdir(), 'kvorum-gateway-'));
    const command = ['gateway', 'start', '--port=0', '--notice=1ms', `--endpoints=${endpoints.join(',')}`];
    const probe = `data:text/javascript,${encodeURIComponent(PROBE)}`;
    const child = spawn(
      process.execPath,
      ['--expose-gc', '--import', probe, program, ...command],
      // The gateway caches its configuration in its working directory.
      { cwd: directory, stdio: ['ignore', 'pipe', 'pipe', 'ipc'] },
    );
    const stderr: string[] = [];
    child.stderr?.setEncoding('utf8').on('data', (text: string) => stderr.push(text));
    // The access log must be consumed, or its lines are dropped.
    child.stdout?.resume();
    const gateway = new GatewayProcess(child, directory, stderr);
    try {
      await until({ what: 'a gateway that listens', timeoutMs: TIMEOUT_MS }, () => {
        if (!gateway.isRunning) throw new Error(`the gateway has ended: ${stderr.join('')}`);
        return urlIn(stderr);
      });
      return gateway;
    } catch (error) {
      await gateway[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The URL at which the gateway listens, such as `http://127.0.0.1:8080`. */
  get url(): string {
    return urlIn(this.#stderr) ?? '';
  }

  /** A gateway of an earlier build serves its internal pages on its main port. */
  get #metricsUrl(): string {
    return /metrics at (\S+)\/metrics/.exec(this.#stderr.join(''))?.[1] ?? this.url;
  }

  /** Lines on stderr that are not the gateway's normal messages and so indicate problems, such as Node warnings. */
  get complaints(): readonly string[] {
    const lines = this.#stderr.join('').split('\n');
    return lines.filter((line) => line !== '' && !line.startsWith('gateway: '));
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Collects garbage in the process, and measures what is left. */
  async holdings(): Promise<ProcessResourceUsage> {
    const response = once(this.#child, 'message') as Promise<[ProcessResourceUsage]>;
    this.#child.send('measure');
    return (await response)[0];
  }

  /** Fetches the report that `kvorum gateway top` shows. */
  async report(): Promise<GatewayReport> {
    return (await probe(`${this.#metricsUrl}/_kvorum/gateway`)).json() as Promise<GatewayReport>;
  }

  /** Reads a value from `/metrics`; 0 if it is absent. The name may include labels. */
  async metric(name: string): Promise<number> {
    const text = await (await probe(`${this.#metricsUrl}/metrics`)).text();
    const line = text.split('\n').find((each) => each.startsWith(`${name} `));
    return Number(line?.slice(name.length) ?? 0);
  }

  /** Kills the process without waiting for it to exit. */
  kill(): void {
    this.#child.kill('SIGKILL');
  }

  /** Shuts the process down gracefully, and fails if it does not exit. */
  async [Symbol.asyncDispose](): Promise<void> {
    try {
      this.#child.kill('SIGTERM');
      await until({ what: 'the end of the gateway', timeoutMs: TIMEOUT_MS }, () =>
        this.isRunning ? undefined : true,
      );
    } finally {
      this.kill();
      rmSync(this.#directory, { recursive: true, force: true });
    }
  }
}

function urlIn(stderr: readonly string[]): string | undefined {
  return /^gateway: .* on (http\S+)\n/m.exec(stderr.join(''))?.[1];
}
