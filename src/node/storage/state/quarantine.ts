import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { move } from '../../../lib/platform/files.ts';
import { syncDirectory } from '../../../lib/platform/sync-directory.ts';

interface QuarantinedDatabase {
  readonly number: number;
  readonly path: string;
  readonly label: Label | undefined;
}

/** Whether the node's state has been complete since a database was quarantined (`superseded`), or not (`pending`). */
type Label = (typeof LABELS)[number];

const LABELS = ['pending', 'superseded'] as const;
const NAME = /^set-aside-(\d+)$/;
/** Number of databases that are retained for inspection. */
const INSPECTED_MAX = 2;

/**
 * The rejected databases in a state directory, each named `set-aside-<n>` and labelled by an empty file in it.
 *
 * The first `pending` one may be the only copy of the data, while later ones only replaced it. A database without a
 * label may be that copy too. So a lost label deletes nothing, and needs no sync.
 */
export class Quarantine {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /** Moves a database into quarantine, and returns its new path. */
  async add(database: string): Promise<string> {
    const last = (await this.#list()).at(-1);
    const path = join(this.#path, `set-aside-${(last?.number ?? 0) + 1}`);
    await move(database, path);
    await syncDirectory(this.#path);
    await writeLabel(path, 'pending');
    await this.prune(INSPECTED_MAX);
    return path;
  }

  /** Removes all but the newest `count` databases and those that may be the only copy. Returns the remaining paths. */
  async prune(count: number): Promise<readonly string[]> {
    const all = await this.#list();
    const first = all.find(({ label }) => label === 'pending');
    const kept = all.filter(
      (each, at) => each === first || each.label === undefined || at >= all.length - count,
    );
    await removeSurplus(all.filter((each) => !kept.includes(each)));
    return kept.map(({ path }) => path);
  }

  /** Records that the node's state is complete, so that the databases are only of use for inspection. */
  async supersede(): Promise<void> {
    await removeSurplus((await this.#list()).slice(0, -INSPECTED_MAX));
    for (const { path, label } of await this.#list()) {
      if (label !== 'superseded') await writeLabel(path, 'superseded');
      if (label !== 'pending') continue;
      await rm(join(path, label));
      await syncDirectory(path);
    }
  }

  /** Removes all databases durably. */
  async clear(): Promise<void> {
    for (const database of await this.#list()) await remove(database);
    await syncDirectory(this.#path);
  }

  /** Lists the databases, oldest first. */
  async #list(): Promise<readonly QuarantinedDatabase[]> {
    const found: QuarantinedDatabase[] = [];
    for (const name of await readdir(this.#path)) {
      const [, number] = NAME.exec(name) ?? [];
      if (number === undefined) continue;
      const path = join(this.#path, name);
      const files = await readdir(path).catch((): string[] => []);
      found.push({ number: Number(number), path, label: LABELS.find((label) => files.includes(label)) });
    }
    return found.toSorted((a, b) => a.number - b.number);
  }
}

/** Ignores a failure, since the disk may be full, or damaged in this very directory. */
function writeLabel(path: string, label: Label): Promise<void> {
  return writeFile(join(path, label), '', { mode: 0o600 }).catch(() => undefined);
}

/** Ignores a failure, since a database that only takes space must not stop the node. The next start tries again. */
async function removeSurplus(databases: readonly QuarantinedDatabase[]): Promise<void> {
  for (const database of databases) await remove(database).catch(() => undefined);
}

function remove({ path }: QuarantinedDatabase): Promise<void> {
  return rm(path, { recursive: true, force: true });
}
