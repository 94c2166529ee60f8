import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isObject } from '../src/lib/base/is-object.ts';
import { removeFileSync } from '../src/lib/files/persist-file.ts';
import { readJson, writeJson } from './json-file.ts';
import type { LocalProcess } from './local-process.ts';
import { choosePort, type ServedCluster, Sidecars } from './sidecars.ts';

const HOST = '127.0.0.1';
const NAME = 'consul';
const VERSION = 1;

/** Ports of the agent. */
export interface AgentPorts {
  readonly http: number;
  readonly dns: number;
}

/**
 * The Consul-compatible agent of a local cluster. Its directory `consul` holds these files:
 *
 *     agent.json      ports of the agent
 *     unwanted.json   present after `--no-consul`
 *     process.json    the most recently started process
 *     consul.log      everything that it has printed
 *     services/       the services registered with it
 */
export class LocalAgent {
  readonly #directory: string;
  readonly sidecars: Sidecars = new Sidecars({
    // List a running agent even if a user has deleted its files, so that it can still be stopped.
    names: () => (this.ports !== undefined || this.process.state !== 'stopped' ? [NAME] : []),
    kindOf: () => 'consul',
    filesOf: () => ({
      path: join(this.#directory, 'process.json'),
      logPath: join(this.#directory, 'consul.log'),
    }),
    // Use the DNS port for the readiness check, because the agent opens that port last.
    addressOf: () => `${HOST}:${this.ports?.dns ?? 0}`,
    prepare: async (cluster) => {
      const { http, dns } = await this.#choosePorts(cluster);
      return { flags: [`--http=${HOST}:${http}`, `--dns=${HOST}:${dns}`, `--dir=${this.#directory}`] };
    },
  });

  /** @param path - directory of the cluster */
  constructor(path: string) {
    this.#directory = join(path, 'consul');
  }

  get process(): LocalProcess {
    return this.sidecars.processFor(NAME);
  }

  /** Whether a start of the cluster includes the agent. */
  get isWanted(): boolean {
    return !existsSync(this.#unwantedPath);
  }

  set isWanted(isWanted: boolean) {
    if (isWanted) removeFileSync(this.#unwantedPath);
    else writeJson(this.#unwantedPath, {});
  }

  get #unwantedPath(): string {
    return join(this.#directory, 'unwanted.json');
  }

  /** The ports that the agent last used; undefined before its first start. */
  get ports(): AgentPorts | undefined {
    const found = readJson(join(this.#directory, 'agent.json'));
    if (!isObject(found) || found['version'] !== VERSION) return undefined;
    return { http: Number(found['http']), dns: Number(found['dns']) };
  }

  /** Starts the agent, unless it is running. It reuses its previous ports if they are free. */
  start(cluster: ServedCluster): Promise<void> {
    return this.sidecars.start(cluster, [NAME]);
  }

  async #choosePorts(cluster: ServedCluster): Promise<AgentPorts> {
    const known = this.ports;
    const http = await choosePort(cluster, known?.http);
    const dns = await choosePort(cluster, known?.dns, [http]);
    if (http !== known?.http || dns !== known.dns)
      writeJson(join(this.#directory, 'agent.json'), { version: VERSION, http, dns });
    return { http, dns };
  }
}
