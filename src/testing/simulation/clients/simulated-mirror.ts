import { type MirroredChange, MirroredKeys } from '../../../client/mirror/mirrored-keys.ts';
import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import type {
  KvQueryResult,
  KvDeleteEvent,
  KvPutEvent,
  KvQuery,
} from '../../../core/machine/store/keys/kv-types.ts';
import type { WatchId } from '../../../core/replica/shared/input.ts';
import type { WatchOutput } from '../../../core/replica/shared/output.ts';
import type { NodeId, Revision } from '../../../lib/base/flavor.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import { deepEqual } from '../deep-equal.ts';
import { claim } from '../violation.ts';
import type { World } from '../world.ts';
import type { WatchReader } from './watcher.ts';

const NAME = 'mirror';
const MIRRORS_SHARE = 0.4;
const MIRRORS_MAX = 3;
const CONNECTION_MAX_MS = 8_000;
const RETRY_DELAY_MAX_MS = 300;
/**
 * Probability that a mirror goes offline for up to `OFFLINE_MAX_MS` after a connection ends. The changes that it
 * needs may be compacted in the meantime.
 */
const OFFLINE_SHARE = 0.3;
const OFFLINE_MAX_MS = 20_000;
const SELECTION = { machine: 'kv', key: 'k', prefix: true, progress: true } as const;
const ALL: KvQuery = {
  kind: 'range',
  from: 'k',
  to: 'l',
  limit: 10_000,
  reverse: false,
  keysOnly: false,
  countOnly: false,
};

/** The keys that a mirror held at a revision, each with the revision of its last change. */
interface MirrorState {
  readonly revision: Revision;
  readonly keys: readonly (readonly [key: string, modRevision: Revision])[];
}

/** In some runs, adds mirrors: clients that maintain a local copy of keys, as `client.mirror()` does. */
export function driveMirrors(world: World, random: SeededRandom): void {
  if (!random.chance(MIRRORS_SHARE)) return;
  for (let mirrors = random.integer(1, MIRRORS_MAX); mirrors > 0; mirrors--) {
    const mirror = new SimulatedMirror(world, random.fork());
    world.readers.push(mirror);
    mirror.read();
  }
}

/**
 * A client that maintains a local copy of keys, as `client.mirror()` does. It moves from node to node, and reloads the
 * keys when the changes that it needs have been compacted.
 */
class SimulatedMirror implements WatchReader {
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #keys = new MirroredKeys<Uint8Array>();
  /** The values as a listener would reconstruct them from the reported changes. */
  readonly #received = new Map<string, Uint8Array>();
  readonly #states: MirrorState[] = [];
  #node: NodeId = 0;
  #watch: WatchId | undefined;
  #connections = 0;

  constructor(world: World, random: SeededRandom) {
    this.#world = world;
    this.#random = random;
  }

  /** Reads all keys, then watches them. */
  read(): void {
    const client = this.#random.pick(this.#world.clients);
    const call = { kind: 'query', machine: 'kv', body: ALL, consistency: 'linearizable' } as const;
    client.submit(call, (response) => {
      if (response.kind !== 'ok') return this.#retryLater(() => this.read());
      const { entries } = response.result as KvQueryResult & { readonly kind: 'range' };
      const found = entries.map(({ key, modRevision, value }) => ({ key, modRevision, entry: value }));
      if (this.#states.length > 0) this.#world.coverage.count('mirror read again');
      this.#recordChanges(this.#keys.replace(found, response.revision));
      this.#connect();
    });
  }

  take(watch: WatchId, output: WatchOutput): void {
    if (watch !== this.#watch) return;
    if (output.kind === 'events') {
      const changes = output.events.map(changeOf);
      this.#keys.apply(changes, output.revision);
      this.#recordChanges(changes);
    } else if (output.kind === 'ended') {
      this.#watch = undefined;
      this.#connections++;
      this.#retryLater(() => (output.code === 'REVISION_COMPACTED' ? this.read() : this.#connect()));
    }
  }

  nodeDown(node: NodeId): void {
    if (node !== this.#node || this.#watch === undefined) return;
    this.#watch = undefined;
    this.#connections++;
    this.#retryLater(() => this.#connect());
  }

  /** Compares each state that the mirror exposed with the store's state at that revision. */
  check(expected: readonly StoreEvent[]): void {
    const state = new Map<string, Revision>();
    let next = 0;
    for (const { revision, keys } of this.#states) {
      for (
        let event = expected[next];
        event !== undefined && event.revision <= revision;
        event = expected[++next]
      ) {
        if (event.machine !== 'kv' || !event.key.startsWith('k')) continue;
        if (event.kind === 'delete') state.delete(event.key);
        else state.set(event.key, event.revision);
      }
      const due = [...state].sort(([left], [right]) => (left < right ? -1 : 1));
      claim(
        deepEqual(keys, due),
        NAME,
        () => `revision ${revision} was shown as ${JSON.stringify(keys)}, not as ${JSON.stringify(due)}`,
      );
    }
  }

  #connect(): void {
    this.#unwatch();
    this.#node = this.#random.pick(this.#world.endpoints);
    this.#watch = this.#world.requests.newWatchId(this);
    const fromRevision = this.#keys.revision + 1;
    // Takes the connection number before calling `sendInput`, because the node may cancel the watch during that call,
    // which starts the next connection.
    const connection = ++this.#connections;
    const isUp = this.#world.sendInput(this.#node, {
      kind: 'watch',
      watch: this.#watch,
      selection: SELECTION,
      fromRevision,
      by: 'internal',
    });
    const lastsMs = this.#random.integer(1, isUp ? CONNECTION_MAX_MS : RETRY_DELAY_MAX_MS);
    this.#world.events.after(lastsMs * 1_000, () => {
      if (connection !== this.#connections) return;
      if (this.#world.calmed || !this.#random.chance(OFFLINE_SHARE)) return this.#connect();
      this.#unwatch();
      this.#world.events.after(this.#random.integer(1, OFFLINE_MAX_MS) * 1_000, () => this.#connect());
    });
  }

  #unwatch(): void {
    if (this.#watch !== undefined) this.#world.sendInput(this.#node, { kind: 'unwatch', watch: this.#watch });
    this.#watch = undefined;
  }

  #retryLater(action: () => void): void {
    this.#world.events.after(this.#random.integer(1, RETRY_DELAY_MAX_MS) * 1_000, action);
  }

  #recordChanges(changes: readonly MirroredChange<Uint8Array>[]): void {
    for (const { key, entry } of changes) {
      if (entry === undefined) this.#received.delete(key);
      else this.#received.set(key, entry);
    }
    const { keys, revision } = this.#keys;
    const isReceived = [...keys].every(([key, { entry }]) => this.#received.get(key) === entry);
    claim(
      isReceived && keys.size === this.#received.size,
      NAME,
      () => `a change up to ${revision} was not reported`,
    );
    const revisions = Array.from(keys, ([key, { modRevision }]) => [key, modRevision] as const);
    this.#states.push({ revision, keys: revisions.sort(([left], [right]) => (left < right ? -1 : 1)) });
  }
}

function changeOf({ key, revision, value }: StoreEvent): MirroredChange<Uint8Array> {
  const change = value as KvPutEvent | KvDeleteEvent;
  return { key, revision, entry: 'value' in change ? change.value : undefined };
}
