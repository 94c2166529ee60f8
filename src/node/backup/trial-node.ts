import { createRoot } from '../../core/machine/root/root.ts';
import { NO_CONFIGURATION } from '../../core/raft/configuration.ts';
import { RecordTree } from '../../core/records/record-tree.ts';
import { Replica } from '../../core/replica/replica.ts';
import type { Input } from '../../core/replica/shared/input.ts';
import type { Restored } from '../../core/replica/shared/restored.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { SeededRandom } from '../../lib/base/seeded-random.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { sha256Digest } from '../../lib/codec/sha256-digest.ts';
import { builtInMachines } from '../built-in-machines.ts';
import { nodeConfig, replicaConfig } from '../config.ts';
import { forceNewCluster } from '../disk/force-new-cluster.ts';
import type { BackupHeader, BackupRecord } from './backup-file.ts';
import { NewCluster } from './new-cluster.ts';

/** Key prefixes of the records that a node reads at startup. Other records serve only clients or custom state machines. */
const READ_AT_START: readonly string[] = ['root/', 'shop/', 'kvorum-gateway/'];
/** Maximum simulated ticks of a trial run: far more than a single node needs to elect itself. They take no real time. */
const TICKS_MAX = 1_000;
/** Dummy address: the trial node does not listen, but its configuration needs an address. */
const ADDRESS = 'localhost:1';

/**
 * Verifies that a restore would work, by starting a node from the backup in memory, without disk or network. Records
 * that a node reads only for clients are not loaded, so most backups need little memory.
 */
export class TrialNode {
  readonly #cluster = new NewCluster();
  readonly #tree: RecordTree = RecordTree.untracked({ codec: msgpackCodec, openRecordsMax: 1 });

  /** @throws StoreError VERSION_UNSUPPORTED, BACKUP_CORRUPT */
  add(part: readonly BackupRecord[]): void {
    const wanted = part.filter(({ key }) => READ_AT_START.some((start) => key.startsWith(start)));
    for (const { key, encoded, bytes } of this.#cluster.recordsFrom(wanted))
      this.#tree.load(key, encoded, bytes, 0);
  }

  /**
   * Starts the node, and runs it until it is ready to serve clients.
   *
   * @throws StoreError BACKUP_CORRUPT if it does not become ready
   */
  async run(header: BackupHeader): Promise<void> {
    const { position } = header;
    this.#tree.endLoading();
    const identity = this.#cluster.identity(header);
    const found: Restored = {
      hardState: { term: position.term, vote: undefined },
      base: position,
      entries: [],
      tree: this.#tree,
      applied: position,
      configuration: NO_CONFIGURATION,
    };
    try {
      const restored = await forceNewCluster(NO_DISK, identity, ADDRESS, found);
      runUntilServing(identity.nodeId, identity.clusterId, restored);
    } catch (error) {
      if (error instanceof StoreError) throw error;
      // Any error other than a StoreError means that the backup's records are inconsistent.
      const message = `the backup is intact, but no node can start from it: ${String(error)}`;
      throw new StoreError('BACKUP_CORRUPT', message, { cause: error });
    }
  }
}

const NO_DISK = { log: { write: () => Promise.resolve() }, saveIdentity: () => Promise.resolve() };

function runUntilServing(id: number, clusterId: string, restored: Restored): void {
  const config = nodeConfig({ id, clusterId, directory: '-', address: ADDRESS });
  const replica = new Replica({
    config: replicaConfig(config),
    root: createRoot(builtInMachines()),
    codec: msgpackCodec,
    digest: sha256Digest,
    random: new SeededRandom(1),
    restored,
  });
  const last = restored.entries.at(-1)?.index ?? 0;
  let written: readonly Input[] = [];
  for (let tick = 1; tick <= TICKS_MAX; tick++) {
    const now = { monotonicMs: tick * config.tickMs, wallMs: Date.now() };
    const { write, removed, outdated } = replica.turn([...written, { kind: 'tick' }], now);
    if (removed || outdated) break;
    written = write === undefined ? [] : [{ kind: 'written', write: write.id }];
    if (replica.status().serving && replica.applied.index > last) return;
  }
  throw new StoreError(
    'BACKUP_CORRUPT',
    'the backup is intact, but a node that starts from it does not serve requests',
  );
}
