import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { hostname, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { waitUntil } from '../../cluster/wait-until.ts';
import { present } from '../../src/lib/base/assert.ts';
import { VALUE_BYTES } from '../benchmarks/keys.ts';
import { freePorts } from './free-ports.ts';
import { pidsOf, ServerProcess } from './server-process.ts';
import type { FailoverTarget, FailureSignal, KeyLoad, KeyLoadResult } from './target.ts';

const NODES = [0, 1, 2];
const READY_MS = 90_000;
const STATUS_TIMEOUT_MS = 2_000;
const DRIVER = resolve('bench/targets/ZooKeeperDriver.java');
const JAR_DIRECTORY = '/usr/share/java';
const JARS = [
  'slf4j-nop',
  'slf4j-api',
  'zookeeper',
  'zookeeper-jute',
  'metrics-core',
  'snappy-java',
  'commons-io',
];
/** A follower gives its leader up after this many ticks. */
const TIMEOUT_TICKS = 5;
const DEFAULT_TIMEOUT_MS = 10_000;
/** Tuning for throughput: larger batches, fewer handoffs between threads, and no digests or permission checks. */
const TUNING = [
  'globalOutstandingLimit=20000',
  'digest.enabled=false',
  'skipACL=yes',
  'commitProcessor.numWorkerThreads=0',
  'commitProcessor.maxCommitBatchSize=1000',
  'nio.numWorkerThreads=0',
  'maxResponseCacheSize=20000',
  'jmx.log4j.disable=true',
];

/** Returns the version of Debian's libzookeeper-java; undefined if it or a JDK is not installed. */
export function zooKeeperVersion(): string | undefined {
  if (!JARS.every((name) => existsSync(jarPath(name)))) return undefined;
  if (spawnSync('javac', ['-version']).status !== 0) return undefined;
  const versioned = readdirSync(JAR_DIRECTORY).map((name) => /^zookeeper-([\d.]+)\.jar$/.exec(name)?.[1]);
  return versioned.find((version) => version !== undefined);
}

/** Three ZooKeeper servers that sync every write, and a process with ZooKeeper's own Java client. */
export class ZooKeeperTarget implements FailoverTarget {
  readonly name = 'zookeeper';
  readonly directory: string = mkdtempSync(join(tmpdir(), 'kvorum-bench-zookeeper-'));
  /** The nodes' ports for clients, then those for replication, then those for elections. */
  readonly #ports: readonly number[];
  readonly #timeoutMs: number;
  readonly #pending = new Map<string, (response: string) => void>();
  #requests = 0;
  #servers: ServerProcess[] = [];
  #driver: ChildProcess | undefined;
  #failed: number | undefined;

  private constructor(ports: readonly number[], timeoutMs: number) {
    this.#ports = ports;
    this.#timeoutMs = timeoutMs;
  }

  /** @param timeoutMs - time after which followers replace a silent leader */
  static async create(firstPort: number, timeoutMs: number = DEFAULT_TIMEOUT_MS): Promise<ZooKeeperTarget> {
    return new ZooKeeperTarget(await freePorts(firstPort, 3 * NODES.length), timeoutMs);
  }

  get pids(): readonly number[] {
    return pidsOf(this.#servers);
  }

  /** Starts the servers, and a client that knows all of them. */
  async start(): Promise<void> {
    writeFileSync(join(this.directory, 'hosts'), `127.0.0.1 localhost ${hostname()}\n`);
    this.#servers = NODES.map((node) => this.#startServer(node));
    this.#startDriver();
    await this.#leader();
    await this.#request('connect', NODES.map((node) => this.#address(node)).join(','), 1);
  }

  /** Creates the keys, and connects to the leader, where a put takes the fewest messages. */
  async prepareLoad(keys: number, connections: number): Promise<void> {
    await this.#request('connect', this.#address(await this.#leader()), connections);
    await this.#request('fill', keys);
  }

  async run({ kind, connections, inFlight, durationMs }: KeyLoad): Promise<KeyLoadResult> {
    const concurrency = kind === 'watch' ? [] : [connections, inFlight];
    const response = await this.#request(kind, ...concurrency, Math.round(durationMs));
    const [perSecond = NaN, p50Ms = NaN, p99Ms = NaN] = response;
    return { perSecond, p50Ms, p99Ms };
  }

  /** The client has no deadlines: it fails a put when it loses its connection. */
  async putWithin(): Promise<void> {
    await this.#request('probe');
  }

  async failLeader(signal: FailureSignal): Promise<number> {
    this.#failed = await this.#leader();
    process.kill(present(this.#servers[this.#failed]?.pid, 'the leader has a process'), signal);
    return performance.now();
  }

  async revive(): Promise<void> {
    const node = this.#failed;
    if (node === undefined) return;
    this.#failed = undefined;
    await this.#servers[node]?.kill();
    this.#servers[node] = this.#startServer(node);
    await this.#leader();
  }

  async stop(): Promise<void> {
    this.#driver?.kill('SIGKILL');
    await Promise.all(this.#servers.map((server) => server.kill()));
    rmSync(this.directory, { recursive: true, force: true });
  }

  get #javaFlags(): readonly string[] {
    const hosts = `-Djdk.net.hosts.file=${join(this.directory, 'hosts')}`;
    return ['-XX:+UseParallelGC', '-Xmx1g', '-XX:-UsePerfData', hosts, '-cp', JARS.map(jarPath).join(':')];
  }

  #address(at: number): string {
    return `127.0.0.1:${this.#ports[at]}`;
  }

  #startServer(node: number): ServerProcess {
    const data = join(this.directory, String(node));
    const settings = [
      `tickTime=${this.#timeoutMs / TIMEOUT_TICKS}`,
      `syncLimit=${TIMEOUT_TICKS}`,
      'initLimit=50',
      'forceSync=yes',
      'admin.enableServer=false',
      `dataDir=${data}`,
      'clientPortAddress=127.0.0.1',
      `clientPort=${this.#ports[node]}`,
      ...NODES.map(
        (each) =>
          `server.${each + 1}=${this.#address(NODES.length + each)}:${this.#ports[2 * NODES.length + each]}`,
      ),
    ];
    mkdirSync(data, { recursive: true });
    writeFileSync(join(data, 'myid'), String(node + 1));
    writeFileSync(`${data}.cfg`, settings.join('\n'));
    const flags = [...this.#javaFlags, ...TUNING.map((setting) => `-Dzookeeper.${setting}`)];
    return new ServerProcess('java', [
      ...flags,
      'org.apache.zookeeper.server.quorum.QuorumPeerMain',
      `${data}.cfg`,
    ]);
  }

  #startDriver(): void {
    const args = [...this.#javaFlags, '-Dzookeeper.sasl.client=false', DRIVER, String(VALUE_BYTES)];
    const driver = spawn('java', args, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#driver = driver;
    driver.stdin.on('error', () => undefined); // the write's callback reports it
    driver.on('close', () => this.#pending.forEach((respond) => respond('its process has exited')));
    createInterface({ input: driver.stdout }).on('line', (line) => {
      const [id = '', ...response] = line.split(' ');
      this.#pending.get(id)?.(response.join(' '));
    });
  }

  async #request(...args: readonly (string | number)[]): Promise<readonly number[]> {
    const id = String(this.#requests++);
    const response = await new Promise<string>((respond) => {
      this.#pending.set(id, respond);
      this.#driver?.stdin?.write(`${id} ${args.join(' ')}\n`, (error) => error && respond(error.message));
    });
    this.#pending.delete(id);
    if (!/^\d[\d. ]*$/.test(response)) throw new Error(`ZooKeeper's client failed: ${response}`);
    return response.split(' ').map(Number);
  }

  /** Waits until all nodes serve, and returns the leader. */
  #leader(): Promise<number> {
    return waitUntil({ what: 'ZooKeeper has a leader', timeoutMs: READY_MS }, async () => {
      const roles = await Promise.all(this.#ports.slice(0, NODES.length).map(roleAt));
      return roles.includes('leader') && !roles.includes(undefined) ? roles.indexOf('leader') : undefined;
    });
  }
}

/** Returns undefined if the server is down or has no quorum. */
async function roleAt(port: number): Promise<string | undefined> {
  const socket = createConnection({
    host: '127.0.0.1',
    port,
    signal: AbortSignal.timeout(STATUS_TIMEOUT_MS),
  });
  socket.write('srvr');
  return /Mode: (\w+)/.exec(await text(socket).catch(() => ''))?.[1];
}

function jarPath(name: string): string {
  return join(JAR_DIRECTORY, `${name}.jar`);
}
