import type { AgentDirectory, PersistedService } from './agent-directory.ts';
import { hostScopedKey, type ServiceDefinition } from './service-definition.ts';

/**
 * The host of an agent. The host's maintenance mode survives a restart of the agent. When the host name changes,
 * as it does with every new container, the services move to the new name.
 */
export class AgentHost {
  /** Current name of the host. */
  readonly node: string;
  readonly #directory: AgentDirectory;
  /** Host name stored in the agent's directory; undefined if the directory is new or does not record it. */
  #persistedNode: string | undefined;
  #maintenance: string | undefined;

  constructor(node: string, directory: AgentDirectory) {
    this.node = node;
    this.#directory = directory;
    ({ node: this.#persistedNode, maintenance: this.#maintenance } = directory.readHost());
  }

  /** Reason why the host is in maintenance; undefined if it is not. */
  get maintenance(): string | undefined {
    return this.#maintenance;
  }

  async setMaintenance(reason: string | undefined): Promise<void> {
    await this.#persist(reason);
    this.#maintenance = reason;
    // Persist again: while the first write was pending, `leaveFormerNames` may have stored the previous mode.
    await this.#persist(reason).catch(() => undefined);
  }

  /** Returns the names that the host had when these services were persisted. */
  formerNames(services: readonly PersistedService[]): ReadonlySet<string> {
    const names = new Set(this.#persistedNode === undefined ? namesIn(services) : [this.#persistedNode]);
    names.delete(this.node);
    return names;
  }

  /** Persists the current name. Call it once nothing is registered under a former name. */
  async leaveFormerNames(): Promise<void> {
    this.#persistedNode = this.node;
    await this.#persist(this.#maintenance);
  }

  #persist(maintenance: string | undefined): Promise<void> {
    return this.#directory.saveHost({ node: this.#persistedNode, maintenance });
  }
}

/**
 * Infers the host's names from its local services, for a directory that does not record the name.
 * A service is local if it has no address, or has a check that the agent runs.
 */
function namesIn(services: readonly PersistedService[]): readonly string[] {
  return services
    .map(({ definition }) => definition)
    .filter(({ address, checks }) => address === '' || checks.some(({ work }) => work.kind !== 'told'))
    .map((definition: ServiceDefinition) => definition.node);
}

/** Moves services from a host's former names to `node`. If the same id already exists on `node`, that newer service wins. */
export function renameHost(
  node: string,
  services: readonly PersistedService[],
  former: ReadonlySet<string>,
): readonly PersistedService[] {
  const found = new Map(services.map((service) => [hostScopedKey(service.definition), service]));
  for (const [key, service] of found) {
    if (!former.has(service.definition.node)) continue;
    const definition = { ...service.definition, node };
    found.delete(key);
    if (!found.has(hostScopedKey(definition)))
      found.set(hostScopedKey(definition), { ...service, definition });
  }
  return [...found.values()];
}
