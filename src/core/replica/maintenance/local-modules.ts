import type { LoggedCommand } from '../../machine/framework/command.ts';
import { decodeInternal } from '../../machine/framework/internal-command.ts';
import type { AnyMachine } from '../../machine/framework/machine.ts';
import {
  firstUnknown,
  isWithin,
  NO_SHAPE,
  type RequestShape,
} from '../../machine/framework/request-shape.ts';
import { readEnabledMachines } from '../../machine/framework/root-records.ts';
import { commandsIn } from '../../machine/root/txn/txn.ts';
import { definitionAt, hasCodeFor, migrationTo } from '../../machine/root/versions/definitions.ts';
import { MACHINES, type MachineStatus } from '../../machine/root/versions/machines-requests.ts';
import { type ActiveVersion, readActive, readKnown } from '../../machine/root/versions/version-records.ts';
import type { RecordTree } from '../../records/record-tree.ts';

/** One of this node's custom state machines, compared with what the log has activated. */
export interface LocalModule {
  readonly machine: AnyMachine;
  readonly active: ActiveVersion;
  /** Commands and fields that may enter the log; undefined until the members have agreed on them. */
  readonly known: RequestShape | undefined;
  /** Whether the module's version is active, and all of its commands and fields are known. */
  readonly isRolledOut: boolean;
}

/**
 * Compares this node's custom state machines with the log. If a module is too old for the next entry, the node applies
 * nothing more, because its result would differ from that of the other nodes.
 */
export class LocalModules {
  readonly #machines: readonly AnyMachine[];
  #all: readonly LocalModule[] = [];
  #modules: ReadonlyMap<string, LocalModule> = new Map();
  /** For each enabled machine that this node does not run in full: the commands that it knows, if it runs it at all. */
  #incomplete: ReadonlyMap<string, RequestShape | undefined> = new Map();
  #outdated: string | undefined;

  constructor(machines: readonly AnyMachine[], tree: RecordTree) {
    this.#machines = machines;
    this.reload(tree);
  }

  get all(): readonly LocalModule[] {
    return this.#all;
  }

  get(name: string): LocalModule | undefined {
    return this.#modules.get(name);
  }

  /** Why this node cannot apply further entries; undefined if it can. */
  get outdated(): string | undefined {
    return this.#outdated;
  }

  /** Whether the log may get commands that this node does not know, as after the rollback of a module. */
  get isIncomplete(): boolean {
    return this.#incomplete.size > 0;
  }

  /** Reads the records again, after a clock command was applied or a snapshot replaced them. */
  reload(tree: RecordTree): void {
    const enabled = readEnabledMachines(tree);
    if (enabled.length === 0 && this.#machines.length === 0) return;
    const modules = new Map(this.#machines.map((machine) => [machine.name, moduleOf(machine, tree)]));
    const incomplete = new Map<string, RequestShape | undefined>();
    for (const name of enabled) if (!modules.has(name)) incomplete.set(name, undefined);
    for (const [name, { machine, active, known = NO_SHAPE }] of modules) {
      this.#outdated ??= whyOutdated(machine, active);
      const { commandShape = NO_SHAPE } = definitionAt(machine, active.version);
      if (!isWithin(known, commandShape)) incomplete.set(name, commandShape);
    }
    this.#all = [...modules.values()];
    this.#modules = modules;
    this.#incomplete = incomplete;
  }

  /** Whether this node has the code for a committed command. If not, it is `outdated` from now on. */
  canApply(logged: LoggedCommand, index: number): boolean {
    if (this.#incomplete.size === 0) return true;
    const internal = decodeInternal(logged);
    const parts =
      internal?.kind === 'migrate'
        ? [{ machine: internal.migrate, body: null }]
        : [logged, ...commandsIn(logged)];
    for (const { machine, body } of parts) {
      if (!this.#incomplete.has(machine)) continue;
      const shape = this.#incomplete.get(machine);
      const path = shape && firstUnknown(body, this.#modules.get(machine)?.known ?? NO_SHAPE, shape);
      if (shape !== undefined && path === undefined) continue;
      this.#outdated =
        path === undefined
          ? `log entry ${index} is for the state machine ${machine}, which this node does not run`
          : `log entry ${index} uses ${path} of the state machine ${machine}, which this node's module does not know`;
      return false;
    }
    return true;
  }

  status(tree: RecordTree): readonly MachineStatus[] {
    return this.all.map(({ machine: { name, version = 0 }, active, known, isRolledOut }) => {
      const records = tree.space(name);
      const { migration } = active;
      return {
        name,
        version,
        activeVersion: active.version,
        // Without a recorded shape or a version, the members need to agree on nothing but the name.
        isRolledOut: isRolledOut || (known === undefined && version === 0),
        records: records.size,
        bytes: records.settledBytes,
        recordsToMigrate: migration === undefined ? 0 : records.count(migration.next, `${migration.last}\0`),
      };
    });
  }
}

function moduleOf(machine: AnyMachine, tree: RecordTree): LocalModule {
  const { name, version = 0, commandShape = NO_SHAPE } = machine;
  const active = readActive(tree.space(MACHINES), name);
  const paths = readKnown(tree.space(MACHINES), name);
  const known = paths && new Set(paths);
  const isRolledOut = known !== undefined && active.version === version && isWithin(commandShape, known);
  return { machine, active, known, isRolledOut };
}

function whyOutdated(machine: AnyMachine, { version, migration }: ActiveVersion): string | undefined {
  const start = `version ${version} of the state machine ${machine.name} is active, and this node's module`;
  if (version > (machine.version ?? 0)) return `${start} has only version ${machine.version ?? 0}`;
  if (!hasCodeFor(machine, version)) return `${start} has no \`previous\` definition for that version`;
  const definition = definitionAt(machine, version);
  const missing = migration?.versions.find((each) => migrationTo(definition, each) === undefined);
  return missing === undefined ? undefined : `${start} lacks the migration to version ${missing}`;
}
