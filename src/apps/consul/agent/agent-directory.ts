import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { readdir, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { tryOr } from '../../../lib/base/try-or.ts';
import { unlessMissing } from '../../../lib/files/disk-error.ts';
import { persistFile, makeDirectory } from '../../../lib/files/persist-file.ts';
import { trySyncDirectory } from '../../../lib/platform/sync-directory.ts';
import { DRAIN_REASON } from '../catalog/check-shapes.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';
import type { Outcome } from '../checks/outcome.ts';
import type { CheckProgress } from '../checks/running-check.ts';
import { hostScopedKey, type ServiceDefinition } from './service-definition.ts';

/** A check that a service has lost, with its last result. */
export interface ReplacedCheck extends CheckProgress {
  readonly serviceId: string;
  readonly definition: CheckDefinition;
}

/** The state of a service after an update. */
export interface ServiceUpdate {
  readonly definition: ServiceDefinition;
  readonly isDrained: boolean;
  /** Whether it only adds checks to what the registry has accepted. */
  readonly isOfChecks?: boolean;
}

/** A service with the state that the agent needs after a restart. */
export interface PersistedService {
  readonly definition: ServiceDefinition;
  /** Reason why the service is in maintenance; undefined if it is not. */
  readonly maintenance?: string | undefined;
  /** Whether an operator has drained the service. */
  readonly isDrained?: boolean;
  /** Last result of each check, by check id. */
  readonly outcomes: Readonly<Record<string, Outcome>>;
  /** When each TTL check expires, by check id, in ms since 1970. */
  readonly deadlines?: Readonly<Record<string, number | undefined>>;
  /** Until the registry has accepted `definition`: the accepted update and the later ones, for a rollback. */
  readonly updates?: readonly ServiceUpdate[];
  /** The checks that those updates have replaced, in this service or another. */
  readonly replaced?: readonly ReplacedCheck[];
}

/** A deregistration that the registry has not confirmed yet. */
export interface Removal extends Pick<ServiceDefinition, 'id' | 'node'> {
  readonly uuid: string;
  /** The service's name, or several during a rename. */
  readonly names: readonly string[];
  /** For a service of another host, which another agent may register again: its `registerRevision`. */
  readonly revision?: number | undefined;
}

/** Persisted state of the agent's host. */
export interface PersistedHost {
  /** Name of the host; undefined if the directory does not record it. */
  readonly node?: string | undefined;
  /** Reason why the host is in maintenance; undefined if it is not. */
  readonly maintenance?: string | undefined;
}

const VERSION = 1;

/** Persists an agent's registrations on disk, one file per service. */
export class AgentDirectory {
  readonly #path: string | undefined;
  #hostFile: string | undefined;
  #hostSaved: Promise<void> = Promise.resolve();
  /** The last unfinished write of each service's file. */
  readonly #writes = new Map<string, Promise<void>>();
  /** Contents for the writes that have not started; undefined removes the file. */
  readonly #unwritten = new Map<string, string | undefined>();

  /** @param path - the directory; undefined disables persistence */
  constructor(path: string | undefined) {
    this.#path = path === undefined ? undefined : join(path, 'services');
    this.#hostFile = path === undefined ? undefined : join(path, 'host.json');
    if (this.#path !== undefined) makeDirectory(this.#path);
  }

  /**
   * Reads all services.
   *
   * @param onDamaged - called with the path of each unreadable file, which is left untouched
   */
  read(onDamaged: (path: string) => void): Promise<readonly PersistedService[]> {
    return this.#readAll('.json', onDamaged, (text) => {
      const { version, ...service } = JSON.parse(text) as PersistedService & { readonly version: number };
      if (version !== VERSION || typeof service.definition.id !== 'string')
        throw new TypeError('another version');
      // A file may record a drain as a maintenance mode with this reason.
      const isOnlyDrained = service.maintenance === DRAIN_REASON;
      return isOnlyDrained ? { ...service, maintenance: undefined, isDrained: true } : service;
    });
  }

  async #readAll<T>(
    suffix: string,
    onDamaged: (path: string) => void,
    parse: (text: string) => T,
  ): Promise<T[]> {
    const path = this.#path;
    if (path === undefined) return [];
    const found: T[] = [];
    for (const name of (await readdir(path)).filter((each) => each.endsWith(suffix)).sort()) {
      try {
        found.push(parse(await readFile(join(path, name), 'utf8')));
      } catch {
        onDamaged(join(path, name));
      }
    }
    return found;
  }

  async save(service: PersistedService): Promise<void> {
    if (this.#path === undefined) return;
    await this.#write(
      this.#fileOf(this.#path, service.definition),
      `${JSON.stringify({ version: VERSION, ...service })}\n`,
    );
  }

  async remove(service: Pick<ServiceDefinition, 'id' | 'node'>): Promise<void> {
    if (this.#path === undefined) return;
    await this.#write(this.#fileOf(this.#path, service), undefined);
  }

  readRemovals(onDamaged: (path: string) => void): Promise<readonly Removal[]> {
    return this.#readAll('.removed', onDamaged, (text) => JSON.parse(text) as Removal);
  }

  /** Stores a removal, or deletes it once it is done. */
  async saveRemoval(removal: Removal, { isDone = false }: { readonly isDone?: boolean } = {}): Promise<void> {
    if (this.#path === undefined) return;
    await this.#write(
      join(this.#path, `${removal.uuid}.removed`),
      isDone ? undefined : JSON.stringify(removal),
    );
  }

  /** Changes a file in the order of the calls. Calls that wait for the same write are coalesced, and the last one wins. */
  async #write(file: string, text: string | undefined): Promise<void> {
    const before = Promise.resolve(this.#writes.get(file));
    const isQueued = this.#unwritten.has(file);
    this.#unwritten.set(file, text);
    if (isQueued) return before;
    const written = before.catch(() => undefined).then(() => this.#flush(file));
    this.#writes.set(file, written);
    await written;
    if (this.#writes.get(file) === written) this.#writes.delete(file);
  }

  async #flush(file: string): Promise<void> {
    const text = this.#unwritten.get(file);
    this.#unwritten.delete(file);
    if (text !== undefined) return persistFile(file, text);
    await rm(file, { force: true });
    await unlessMissing(trySyncDirectory(dirname(file)));
  }

  /** Reads the persisted state of the host, which is empty before the first start. */
  readHost(): PersistedHost {
    const file = this.#hostFile;
    return file === undefined ? {} : tryOr(() => JSON.parse(readFileSync(file, 'utf8')) as PersistedHost, {});
  }

  async saveHost(host: PersistedHost): Promise<void> {
    if (this.#hostFile === undefined) return;
    this.#hostSaved = persistFile(this.#hostFile, `${JSON.stringify(host)}\n`);
    await this.#hostSaved;
  }

  /** Waits until the host's state is saved, and ignores later changes, since another agent may take over the directory. */
  async close(): Promise<void> {
    this.#hostFile = undefined;
    await this.#hostSaved.catch(() => undefined);
  }

  /** Returns the path of a service's file. The name is a hash, because service ids may contain any characters. */
  #fileOf(path: string, service: Pick<ServiceDefinition, 'id' | 'node'>): string {
    return join(path, `${hash('sha256', hostScopedKey(service)).slice(0, 32)}.json`);
  }
}
