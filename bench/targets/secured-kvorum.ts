import { writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LocalCluster } from '../../cluster/local-cluster.ts';
import type { AccessOptions } from '../../src/client/access/access-options.ts';
import { type Client, connect } from '../../src/client/client.ts';
import { present } from '../../src/lib/base/assert.ts';
import type { NodeId } from '../../src/lib/base/flavor.ts';
import { createAuthority, issueCertificate } from '../../src/lib/x509/issue-certificate.ts';
import { type KvorumOptions, leaderPidIn } from './kvorum.ts';
import type { Target } from './target.ts';

const READY_MS = 60_000;

/** Three Kvorum nodes that encrypt all connections and enforce permissions, and a client with a token. */
export class SecuredKvorum implements Target {
  readonly name = 'kvorum, secured';
  readonly directory: string;
  readonly cluster: LocalCluster;
  readonly ca: string;
  readonly #connect: typeof connect;
  #client: Client | undefined;
  #access: AccessOptions = {};

  private constructor(directory: string, ca: string, cluster: LocalCluster, open: typeof connect) {
    this.#connect = open;
    this.directory = directory;
    this.ca = ca;
    this.cluster = cluster;
  }

  static async create(
    options: Pick<KvorumOptions, 'firstPort' | 'environment' | 'program' | 'connect' | 'clusters'>,
  ): Promise<SecuredKvorum> {
    const { firstPort, environment = {}, clusters = LocalCluster } = options;
    const path = await mkdtemp(join(tmpdir(), 'kvorum-bench-'));
    const authority = createAuthority({ name: 'bench' });
    const cluster: LocalCluster = await clusters.create({
      path,
      size: 3,
      firstPort,
      environment: (nodeId) => {
        const identity = { kind: 'member', clusterId: cluster.clusterId, nodeId } as const;
        const { cert, key } = issueCertificate(authority, { identity });
        return { ...environment, ...writeFiles(path, nodeId, { CA: authority.cert, CERT: cert, KEY: key }) };
      },
    });
    cluster.program = options.program;
    return new SecuredKvorum(path, authority.cert, cluster, options.connect ?? connect);
  }

  /** The credentials of a client, available once the nodes have started. */
  get access(): AccessOptions {
    return this.#access;
  }

  /** The client with a token, available once the nodes have started. */
  get client(): Client {
    return present(this.#client, 'the nodes have started');
  }

  get pids(): readonly number[] {
    return this.cluster.living.flatMap((id) => this.cluster.directory.readProcess(id)?.pid ?? []);
  }

  async start(): Promise<void> {
    await this.cluster.start();
    const { endpoints } = this.cluster;
    const admin = this.#connect(endpoints);
    await admin.ready({ timeoutMs: READY_MS });
    await admin.auth.addUser('root', { roles: ['admin'], password: 'root' });
    await admin.auth.addRole('writer', { read: ['kv:bench/'], write: ['kv:bench/'] });
    await admin.auth.addUser('bench', { roles: ['writer', 'observer'] });
    const created = await admin.auth.createToken('bench');
    if (created.kind !== 'token') throw new Error(created.message);
    await admin.auth.setMode('on');
    await admin.close();
    this.#access = { tls: { ca: this.ca }, token: created.token };
    this.#client = this.#connect(endpoints, this.#access);
    await this.#client.ready({ timeoutMs: READY_MS });
  }

  leaderPid(): Promise<number> {
    return leaderPidIn(this.cluster);
  }

  async put(key: string, value: Uint8Array): Promise<void> {
    await this.#client?.kv.put(key, value);
  }

  async get(key: string): Promise<void> {
    await this.#client?.kv.get(key);
  }

  async readAll(prefix: string): Promise<number> {
    let count = 0;
    for await (const _ of this.#client?.kv.scan({ prefix }, { snapshot: true }) ?? []) count++;
    return count;
  }

  async stop(): Promise<void> {
    await this.#client?.close();
    await this.cluster.stopAll();
    await rm(this.directory, { recursive: true, force: true });
  }
}

/** Writes a node's certificate files, and returns the environment variables that name them. */
function writeFiles(
  directory: string,
  nodeId: NodeId,
  files: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  const settings: Record<string, string> = { KVORUM_TLS: 'accept' };
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, `${nodeId}-${name}.pem`);
    writeFileSync(path, text);
    settings[`KVORUM_TLS_${name}`] = path;
  }
  return settings;
}
