import type { RegistryEvent } from '../../../client/registry-client.ts';
import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import { formatHostPort } from '../../../lib/text/format-host-port.ts';
import { DASHBOARD_LIMITS } from '../dashboard-limits.ts';
import type { Health, ServiceRow } from '../dashboard-update.ts';
import { instanceProblem } from './instance-problem.ts';
import { truncateNote } from './truncate-note.ts';

/** The details of an instance that the page shows. */
interface KnownInstance {
  readonly status: ServiceInstance['status'];
  /** The instance's problem; undefined if it has none. */
  readonly note: string | undefined;
}

/** The services of the registry, each with the state of its instances. */
export class ServiceTable {
  readonly #services = new Map<string, Map<string, KnownInstance>>();
  readonly #rows = new Map<string, ServiceRow>();
  readonly #changed = new Set<string>();

  get names(): Iterable<string> {
    return this.#rows.keys();
  }

  get rows(): Iterable<ServiceRow> {
    return this.#rows.values();
  }

  /** Returns the row of a service; undefined if it has no instance. */
  row(name: string): ServiceRow | undefined {
    return this.#rows.get(name);
  }

  /** Replaces all instances. */
  replace(instances: readonly ServiceInstance[]): void {
    for (const name of this.#services.keys()) this.#changed.add(name);
    this.#services.clear();
    for (const instance of instances) this.#put(instance);
  }

  apply({ kind, instance }: Pick<RegistryEvent, 'kind' | 'instance'>): void {
    if (kind !== 'deregister') return this.#put(instance);
    const { service, id } = instance;
    const known = this.#services.get(service);
    known?.delete(id);
    if (known?.size === 0) this.#services.delete(service);
    this.#changed.add(service);
  }

  /** Updates the rows. Returns the names of those that changed. */
  update(): readonly string[] {
    const names = [...this.#changed].filter((name) => {
      const before = this.#rows.get(name);
      const instances = this.#services.get(name);
      const row = instances && rowOf(name, [...instances.values()]);
      if (row === undefined) this.#rows.delete(name);
      else this.#rows.set(name, row);
      return JSON.stringify(before) !== JSON.stringify(row);
    });
    this.#changed.clear();
    return names;
  }

  #put(instance: ServiceInstance): void {
    const { service, id, status } = instance;
    const known = this.#services.get(service) ?? new Map<string, KnownInstance>();
    known.set(id, { status, note: noteOn(instance) });
    this.#services.set(service, known);
    this.#changed.add(service);
  }
}

function rowOf(name: string, instances: readonly KnownInstance[]): ServiceRow {
  const count = (wanted: KnownInstance['status']): number =>
    instances.reduce((sum, { status }) => sum + (status === wanted ? 1 : 0), 0);
  const passing = count('passing');
  const draining = count('draining');
  const critical = count('critical');
  const notes = instances.flatMap(({ note }) => note ?? []);
  const { notesMax } = DASHBOARD_LIMITS;
  const more = notes.length > notesMax ? [`and ${notes.length - notesMax + 1} more`] : [];
  return {
    name,
    health: healthOf(passing, critical, notes.length),
    passing,
    draining,
    critical,
    notes: [...notes.slice(0, notesMax - more.length), ...more],
  };
}

function healthOf(passing: number, critical: number, noteCount: number): Health {
  if (passing === 0 && critical > 0) return 'sick';
  return noteCount > 0 ? 'warning' : 'fine';
}

/** Returns a note that names an instance and its problem; undefined if it has none. */
function noteOn(instance: ServiceInstance): string | undefined {
  const { id, hostId, address, port } = instance;
  const reason = instanceProblem(instance);
  return reason === undefined
    ? undefined
    : truncateNote(`${hostId ?? id} at ${formatHostPort(address, port)} ${reason}`);
}
