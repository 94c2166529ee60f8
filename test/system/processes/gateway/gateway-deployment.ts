import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { followGateways } from '../../../../cli/commands/apps/gateway/follow-gateways.ts';
import { LocalCluster } from '../../../../cluster/local-cluster.ts';
import { connect } from '../../../../src/client/client.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { until } from '../../../support/until.ts';
import { clusterPort } from '../../../support/worker-ports.ts';
import { kvorum, type Outcome } from '../command.ts';
import { GatewayProcess } from './gateway-process.ts';

const TIMEOUT_MS = 90_000;

/** Real nodes and gateways, each in its own process, as in production. */
export class GatewayDeployment implements AsyncDisposable {
  readonly cluster: LocalCluster;
  readonly client: Client;
  readonly gateways: GatewayProcess[] = [];
  readonly #killAll: () => void;

  private constructor(cluster: LocalCluster) {
    this.cluster = cluster;
    this.client = connect(cluster.endpoints, { timeoutMs: TIMEOUT_MS });
    this.#killAll = () => {
      for (const id of cluster.living) void cluster.kill(id);
      for (const gateway of this.gateways) gateway.kill();
    };
    process.once('exit', this.#killAll);
  }

  /** Starts a cluster with this many gateways in front of it. */
  static async start(gateways = 1): Promise<GatewayDeployment> {
    const path = mkdtempSync(join(tmpdir(), 'kvorum-gateways-'));
    const cluster = await LocalCluster.create({ path, size: 3, firstPort: clusterPort() });
    const deployment = new GatewayDeployment(cluster);
    try {
      await cluster.start();
      await cluster.readiness.waitUntilLed(TIMEOUT_MS);
      for (let at = 0; at < gateways; at++)
        deployment.gateways.push(await GatewayProcess.start(cluster.endpoints));
      await deployment.untilRegistered('kvorum-gateway', gateways);
      return deployment;
    } catch (error) {
      await deployment[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** URL of the first gateway. */
  get url(): string {
    return this.first.url;
  }

  get first(): GatewayProcess {
    const [first] = this.gateways;
    if (first === undefined) throw new Error('there is a gateway');
    return first;
  }

  /** Runs a command of `kvorum gateway`. */
  command(...args: readonly string[]): Promise<Outcome> {
    return kvorum('gateway', ...args, '--endpoints', this.cluster.endpoints.join(','));
  }

  /** Writes a configuration to a file, and returns its path. */
  write(settings: GatewaySettings): string {
    const file = join(this.cluster.directory.path, 'gateway.yaml');
    writeFileSync(file, JSON.stringify(settings));
    return file;
  }

  /** Applies a configuration through the CLI, as an operator does, and returns its revision. */
  async apply(settings: GatewaySettings): Promise<number> {
    const { status, stdout, stderr } = await this.command('apply', this.write(settings), '--json');
    if (status !== 0) throw new Error(stderr);
    return (JSON.parse(stdout) as { readonly revision: number }).revision;
  }

  /** Does what `kvorum gateway apply` does, without starting a process. Returns the revision. */
  async change(settings: GatewaySettings): Promise<number> {
    const { client } = this;
    await using gateways = await followGateways(client.registry, new AbortController().signal);
    const live = await client.gateway.read();
    const result = await client.gateway.apply(settings, { base: live?.revision ?? 0 });
    if (result.kind === 'refused') throw new Error(result.reason);
    const { behind } = await gateways.until(result.revision, TIMEOUT_MS);
    if (behind.length > 0) throw new Error(behind.join('\n'));
    return result.revision;
  }

  /** Waits until a service has at least this many instances. */
  async untilRegistered(service: string, count: number): Promise<void> {
    await until(
      { what: `${count} instances of ${service}`, timeoutMs: TIMEOUT_MS },
      async () => (await this.client.registry.lookup(service)).length >= count,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.gateways.map((gateway) => gateway[Symbol.asyncDispose]()));
    await this.client.close();
    await Promise.all(this.cluster.living.map((id) => this.cluster.kill(id)));
    process.off('exit', this.#killAll);
    rmSync(this.cluster.directory.path, { recursive: true, force: true });
  }
}
