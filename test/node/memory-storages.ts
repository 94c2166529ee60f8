import type { Entry, HardState, Position } from '../../src/core/raft/entry.ts';
import type { LogWrite } from '../../src/core/raft/log-writer.ts';
import { RecordTree } from '../../src/core/records/record-tree.ts';
import type { RecordChanges } from '../../src/core/records/records.ts';
import type { DiskCapacity } from '../../src/core/replica/shared/input.ts';
import type { StagedChange } from '../../src/core/replica/shared/output.ts';
import { present } from '../../src/lib/base/assert.ts';
import { msgpackCodec } from '../../src/lib/codec/msgpack-codec.ts';
import type { NodeConfig } from '../../src/node/config.ts';
import type { NodeStorages } from '../../src/node/disk/storages.ts';
import type { Identity } from '../../src/node/storage/identity.ts';
import type { KnownAddresses } from '../../src/node/storage/known-addresses.ts';
import type {
  LogContents,
  LogPurge,
  LogStorage,
  PreallocatedFiles,
} from '../../src/node/storage/log-storage.ts';
import type { StateContents, StateStorage } from '../../src/node/storage/state-storage.ts';
import { PACKING } from './storage/contract/stored-records.ts';

/** An in-memory log, for testing the components around it. */
export class MemoryLog implements LogStorage {
  /** Error with which the next writes fail. */
  failure: Error | undefined;
  diskLevel: DiskCapacity = 'ample';
  /** The current preallocation setting. */
  spares: PreallocatedFiles = 'many';
  #delay: Promise<void> | undefined;
  #hardState: HardState = { term: 0, vote: undefined };
  #base: Position = { index: 0, term: 0 };
  #entries: Entry[] = [];

  open(): Promise<LogContents> {
    return Promise.resolve({ hardState: this.#hardState, base: this.#base, entries: [...this.#entries] });
  }

  async write({ hardState, reset, truncateFrom, entries, compactTo }: LogWrite): Promise<void> {
    if (this.failure !== undefined) throw this.failure;
    await this.#delay;
    this.#hardState = hardState ?? this.#hardState;
    if (reset !== undefined) {
      this.#base = reset;
      this.#entries = [];
    }
    if (truncateFrom !== undefined) this.#entries = this.#entries.filter(({ index }) => index < truncateFrom);
    this.#entries.push(...entries);
    if (compactTo !== undefined) {
      const { index, term } = present(
        this.#entries.find((entry) => entry.index === compactTo),
        'it is in the log',
      );
      this.#base = { index, term };
      this.#entries = this.#entries.filter((entry) => entry.index > compactTo);
    }
  }

  purge(index: number): Promise<LogPurge> {
    return Promise.resolve({ isDone: this.#base.index >= index, compactTo: index });
  }

  writeSync(): boolean {
    return false;
  }

  setPreallocation(spares: PreallocatedFiles): void {
    this.spares = spares;
  }

  /** Delays writes until the returned function is called. */
  block(): () => void {
    const gate: { open: () => void } = { open: () => undefined };
    this.#delay = new Promise((resolve) => (gate.open = resolve));
    return gate.open;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** An in-memory state, for testing the components around it. */
export class MemoryState implements StateStorage {
  failure: Error | undefined;
  isFull = false;
  purgedIndex = 0;
  #records = new Map<string, unknown>();
  #staged = new Map<string, unknown>();
  #applied: Position = { index: 0, term: 0 };

  open(): Promise<StateContents> {
    const records = [...this.#records].sort(([left], [right]) => (left < right ? -1 : 1));
    const tree = RecordTree.untracked(PACKING);
    for (const [key, value] of records) tree.put(key, value);
    return Promise.resolve({ tree, applied: this.#applied, setAside: undefined });
  }

  write(changes: RecordChanges, applied: Position): Promise<void> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    for (const { key, value } of changes) {
      if (value === undefined) this.#records.delete(key);
      else this.#records.set(key, value);
    }
    this.#applied = applied;
    return Promise.resolve();
  }

  sync(): Promise<void> {
    return this.failure === undefined ? Promise.resolve() : Promise.reject(this.failure);
  }

  stage(changes: readonly StagedChange[]): Promise<void> {
    for (const { key, encoded } of changes) {
      if (encoded === undefined) this.#staged.delete(key);
      else this.#staged.set(key, msgpackCodec.decode(encoded));
    }
    return Promise.resolve();
  }

  discardStage(): Promise<void> {
    this.#staged.clear();
    return Promise.resolve();
  }

  purge(_: RecordChanges, index: number): Promise<void> {
    this.purgedIndex = index;
    return Promise.resolve();
  }

  collectGarbage(): Promise<boolean> {
    return Promise.resolve(false);
  }

  setPreallocation(): void {
    // It has no files.
  }

  replace(applied: Position): Promise<void> {
    this.#records = this.#staged;
    this.#staged = new Map();
    this.#applied = applied;
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** An in-memory data directory. It outlives the node. */
export class MemoryDirectory {
  readonly log: MemoryLog = new MemoryLog();
  readonly state: MemoryState = new MemoryState();
  identity: Identity | undefined;
  addresses: KnownAddresses = new Map();

  readonly open = ({ id, clusterId, address }: NodeConfig): Promise<NodeStorages> => {
    this.identity ??= {
      clusterId,
      nodeId: id,
      address,
      incarnation: crypto.randomUUID(),
      peers: undefined,
      joined: undefined,
      removed: false,
    };
    return Promise.resolve({
      identity: this.identity,
      addresses: this.addresses,
      saveAddresses: (addresses) => {
        this.addresses = addresses;
        return Promise.resolve();
      },
      log: this.log,
      state: this.state,
      saveIdentity: (identity) => {
        this.identity = identity;
        return Promise.resolve();
      },
      release: () => Promise.resolve(),
    });
  };
}
