import type { Packing } from '../../../core/records/record-packer.ts';
import { RecordTree } from '../../../core/records/record-tree.ts';
import { unreachable } from '../../../lib/base/assert.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { sizeText } from '../../../lib/text/size.ts';
import type { StateContents } from '../state-storage.ts';
import { EMPTY_CHECKPOINT, type StateCheckpoint } from './state-checkpoint.ts';
import type { StateDatabase } from './state-database.ts';
import type { StateDirectory } from './state-directory.ts';
import { isCorruption, reasonOf } from './state-errors.ts';

export interface StateLoadOptions {
  /** Directory that contains the state and nothing else. */
  readonly directory: string;
  /** How the records are held in memory. The codec in these options also encodes the records on the disk. */
  readonly packing: Packing;
  /** Reason not to use the existing state; undefined if it may be used. */
  readonly distrust?: string | undefined;
  /**
   * Whether `open` leaves a corrupt state in place and fails with STATE_CORRUPT. By default a corrupt state is
   * quarantined, since the node can rebuild it.
   */
  readonly keepsDamaged?: boolean;
  /** Called repeatedly while the state is opened, with the number of loaded records and the total. */
  readonly onLoaded?: (loaded: number, all: number) => void;
  /** Without values on disk, `open` refuses a state that was last used with them, and takes more memory than this. */
  readonly memoryBytesMax?: number;
}

/** What `loadState` needs from the storage that will own the database. */
export interface StateLoadContext {
  readonly options: StateLoadOptions;
  readonly directory: StateDirectory;
  /** Whether the node now runs with values on disk. */
  readonly usesValuesOnDisk: boolean;
  readonly create: (generation: number) => Promise<StateDatabase>;
  readonly open: (generation: number) => Promise<StateDatabase>;
  /** Takes ownership of the chosen database, and closes it even if loading fails afterwards. */
  readonly use: (generation: number, database: StateDatabase, checkpoint: StateCheckpoint) => void;
  /** Forgets the cold values of a database that failed verification. */
  readonly forget: (generation: number) => void;
}

type Quarantined = StateContents['setAside'];

/**
 * Crash recovery of the state: returns the verified records of the current database, or else an empty state.
 *
 * A state is quarantined only if it is evidently corrupt, or if the caller distrusts it. Any other error, such as a full
 * disk or a missing permission, is thrown and leaves the records in place, since they may be intact.
 */
export async function loadState(context: StateLoadContext): Promise<StateContents> {
  const { directory, options } = context;
  const current = await directory.current();
  switch (current.kind) {
    case 'none':
      return await startEmpty(context, undefined);
    case 'lost':
      return await startEmpty(context, await quarantine(context, current.reason));
    case 'generation': {
      // Any other database is the remainder of an interrupted snapshot or purge.
      await directory.removeOthers(current.generation);
      const { contents, reason } =
        options.distrust === undefined
          ? await tryGeneration(context, current.generation)
          : { contents: undefined, reason: options.distrust };
      return contents ?? (await startEmpty(context, await quarantine(context, reason)));
    }
    default:
      return unreachable(current);
  }
}

/** Opens and verifies a database. Returns its contents, or the reason not to trust it. */
async function tryGeneration(
  { options, directory, usesValuesOnDisk, open, use, forget }: StateLoadContext,
  generation: number,
): Promise<{ readonly contents: StateContents | undefined; readonly reason: string }> {
  // A corrupt database can crash LevelDB, and this process with it. So the attempt is recorded on the disk first, and
  // after an interrupted attempt a child process reads the database. Otherwise the node would crash at every start.
  const { wasInterrupted } = await directory.beginOpening();
  const crash = wasInterrupted ? await directory.probe(generation) : undefined;
  if (crash !== undefined) return { contents: undefined, reason: crash };
  let database: StateDatabase | undefined;
  const tree = RecordTree.untracked(options.packing);
  try {
    database = await open(generation);
    const hadValuesOnDisk = await directory.hasValuesOnDisk();
    const bytesMax = hadValuesOnDisk && !usesValuesOnDisk ? (options.memoryBytesMax ?? Infinity) : Infinity;
    if (usesValuesOnDisk) await database.moveSmallBlocks();
    const checkpoint = await database.read(tree, (loaded, all) => {
      if (tree.memoryBytes > bytesMax) throw exceedsMemory(options.directory, bytesMax, loaded / all);
      options.onLoaded?.(loaded, all);
    });
    // A killed process may have left its last batches in the page cache, but the node relies on what it has loaded.
    await database.sync(checkpoint);
    await directory.endOpening();
    use(generation, database, checkpoint);
    return { contents: { tree, applied: checkpoint.applied, setAside: undefined }, reason: '' };
  } catch (error) {
    await database?.close();
    if (!isCorruption(error)) throw error;
    tree.discard();
    forget(generation);
    return { contents: undefined, reason: reasonOf(error) };
  }
}

async function quarantine({ options, directory }: StateLoadContext, reason: string): Promise<Quarantined> {
  const { directory: path, keepsDamaged = false } = options;
  if (keepsDamaged) throw new StoreError('STATE_CORRUPT', `the state in ${path}: ${reason}`);
  return { reason, directory: (await directory.quarantineAll()) ?? path };
}

async function startEmpty(context: StateLoadContext, setAside: Quarantined): Promise<StateContents> {
  const { options, directory, create, use } = context;
  const generation = await directory.nextGeneration();
  // The database is durable before the file `current` names it, so that file never names an incomplete database.
  use(generation, await create(generation), EMPTY_CHECKPOINT);
  await directory.switchTo(generation);
  await directory.endOpening();
  return { tree: RecordTree.untracked(options.packing), applied: EMPTY_CHECKPOINT.applied, setAside };
}

function exceedsMemory(path: string, bytesMax: number, loadedShare: number): StoreError {
  const message =
    `the state in ${path} was used with values on disk, and does not fit into memory without them: ` +
    `${Math.floor(100 * loadedShare)} % of its records take the ${sizeText(bytesMax)} that this node has for them`;
  const advice = 'Start the node with --values-on-disk, or give it more memory. Its data is intact.';
  return new StoreError('CONFIG_INVALID', message, { advice });
}
