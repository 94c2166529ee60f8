import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { run, type Running, start } from '../../cli/run-cli.ts';
import { FakedClock } from '../../stress/faults/faked-clock.ts';
import { InjectedDisk } from '../../stress/faults/injected-disk.ts';
import { shimEnvironment } from '../../stress/faults/shim-environment.ts';
import { freePorts } from '../../support/free-ports.ts';
import { probe } from '../../support/probe.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { TIMEOUT_MS, until } from '../../support/until.ts';
import { WebhookReceiver } from './webhook-receiver.ts';

const LEADER_MS = 60_000;
/** Scales down the delays of alerts, so that they fire and resolve quickly. */
const ALERT_DELAY_FACTOR = '0.05';

/** Real processes for fault injection tests: three nodes, a gateway, and the alerting process. */
export class FaultTestbed {
  readonly cluster: LocalCluster;
  readonly client: Client;
  readonly hook: WebhookReceiver;
  readonly directory: string;
  readonly disks: ReadonlyMap<number, InjectedDisk>;
  readonly clocks: ReadonlyMap<number, FakedClock>;
  readonly gatewayUrl: string;
  readonly gateway: Running;

  private constructor(fields: Omit<FaultTestbed, 'why' | 'start' | 'follower' | 'route' | 'visit'>) {
    this.cluster = fields.cluster;
    this.client = fields.client;
    this.hook = fields.hook;
    this.directory = fields.directory;
    this.disks = fields.disks;
    this.clocks = fields.clocks;
    this.gatewayUrl = fields.gatewayUrl;
    this.gateway = fields.gateway;
  }

  static async open(): Promise<FaultTestbed> {
    const directory = temporaryDirectory();
    const ids = [1, 2, 3];
    const disks = new Map(ids.map((id) => [id, new InjectedDisk(directory, `n${id}`)]));
    const clocks = new Map(ids.map((id) => [id, new FakedClock(directory, `n${id}`, { fromInside: true })]));
    const [firstPort = 0] = await freePorts(1);
    const cluster = await LocalCluster.create({
      path: join(directory, 'cluster'),
      size: 3,
      firstPort,
      nodeFlags: [],
      environment: (id) => ({
        ...clocks.get(id)?.environment,
        ...disks.get(id)?.environment,
        ...shimEnvironment(),
      }),
    });
    await cluster.start();
    onTestFinished(async () => {
      await cluster.killAll();
    });
    await cluster.readiness.waitUntilLed(LEADER_MS);
    const { endpoints } = cluster;
    const client = connect(endpoints, { timeoutMs: TIMEOUT_MS });
    const hook = await WebhookReceiver.open();
    onTestFinished(async () => {
      await client.close();
      await hook[Symbol.asyncDispose]();
    });
    // The nodes are already listening, so none of them can take this port.
    const [gatewayPort = 0] = await freePorts(1);
    start(['alert', 'run', '--patience', ALERT_DELAY_FACTOR, '--webhook', hook.url.href], { endpoints });
    const gateway = start(['gateway', 'start', '--port', String(gatewayPort), '--log', 'off'], {
      endpoints,
      cwd: directory,
    });
    const gatewayUrl = `http://127.0.0.1:${gatewayPort}`;
    await until('the gateway', () =>
      probe(`${gatewayUrl}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
    return new FaultTestbed({ cluster, client, hook, directory, disks, clocks, gatewayUrl, gateway });
  }

  /** Returns the id of a follower. */
  async follower(): Promise<number> {
    const leader = await this.cluster.readiness.waitUntilLed(LEADER_MS);
    return (leader % this.cluster.ids.length) + 1;
  }

  /** Returns the explanation that `kvorum why` prints. */
  async why(...words: readonly string[]): Promise<string> {
    const { stdout } = await run(['why', ...words, '--json'], { endpoints: this.cluster.endpoints });
    return stdout === '' ? '' : (JSON.parse(stdout) as { readonly answer: string }).answer;
  }

  start(words: readonly string[]): Running {
    return start(words, { endpoints: this.cluster.endpoints, cwd: this.directory });
  }

  /** Applies a gateway configuration, and waits until the gateway uses it. */
  async route(settings: object): Promise<void> {
    const base = (await this.client.gateway.read())?.revision ?? 0;
    await this.client.gateway.apply(settings, { base });
    const live = await this.client.gateway.read();
    await until('the settings of the gateway', async () => {
      const [gateway] = await this.client.registry.lookup('kvorum-gateway');
      return gateway?.meta['config'] === String(live?.revision);
    });
  }

  /**
   * Sends requests to the gateway, and returns the id of the last one.
   *
   * @param status - status to wait for; by default any status will do
   */
  async visit(path: string, status?: number): Promise<string> {
    return until(`an answer at ${path}`, async () => {
      const response = await fetch(new URL(path, this.gatewayUrl));
      await response.text();
      const id = response.headers.get('x-request-id') ?? '';
      return status === undefined || response.status === status ? id : undefined;
    });
  }
}
