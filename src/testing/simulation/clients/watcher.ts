import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import type { Principal } from '../../../core/machine/framework/requests.ts';
import type { Input, WatchId } from '../../../core/replica/shared/input.ts';
import type { WatchOutput } from '../../../core/replica/shared/output.ts';
import type { NodeId, Revision } from '../../../lib/base/flavor.ts';
import type { WatchTarget } from '../../../lib/base/key-selection.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import type { WatchRecord } from '../checkers/watch-events.ts';
import type { EventQueue } from '../event-queue.ts';
import type { Coverage } from '../reports/coverage.ts';
import { claim } from '../violation.ts';

export interface WatcherDependencies {
  readonly events: EventQueue;
  readonly coverage: Coverage;
  /** Nodes that clients can send requests to. The list changes with the cluster. */
  readonly endpoints: readonly NodeId[];
  /** Sends the input to a node. Returns false if the node is down. */
  sendInput(node: NodeId, input: Input): boolean;
  readonly requests: { newWatchId(watcher: Watcher): WatchId };
  /** `compactedRevision` is the newest revision that any node may have compacted out of its history by now. */
  readonly safety: { readonly reference: { readonly compactedRevision: Revision } };
  /** Whether the faults have stopped. Watchers do not pause after that. */
  readonly calmed: boolean;
}

/** The user of a watch that needs a permission. */
export interface WatchGuard {
  readonly by: Principal;
  /** Checks all that a node sends, also to an earlier connection. The watcher ignores it if this returns false. */
  admits(node: NodeId, output: WatchOutput): boolean;
}

/** Maximum duration of a connection, after which the client reconnects to another node. */
const CONNECTION_MAX_MS = 8000;
const RECONNECT_MAX_MS = 300;

/** Receives what nodes send to a watch. */
export interface WatchReader {
  take(watch: WatchId, output: WatchOutput): void;
  /** Reports that a node went down. */
  nodeDown(node: NodeId): void;
  /** Checks everything that the reader has received, at the end of the run. */
  check?(expected: readonly StoreEvent[]): void;
}

/** A client with a watch. It keeps reconnecting to random nodes, and resumes after the last revision it received. */
export class Watcher implements WatchReader {
  readonly name: string;
  readonly #selection: WatchTarget;
  readonly #dependencies: WatcherDependencies;
  readonly #random: SeededRandom;
  readonly #guard: WatchGuard | undefined;
  readonly #nodes = new Map<WatchId, NodeId>();
  #seen: StoreEvent[] = [];
  #watch: WatchId | undefined;
  #node: NodeId = 0;
  /** First revision of the watch. Undefined until a node has reported it. */
  #fromRevision: Revision | undefined;
  #receivedRevision: Revision = 0;
  #connections = 0;
  /** Events received before each restart of the watch. The watch restarts when its next revision has been compacted. */
  readonly #earlierRecords: WatchRecord[] = [];

  /** @param guard - undefined for an internal watch of the node, which needs no permission */
  constructor(
    name: string,
    selection: WatchTarget,
    dependencies: WatcherDependencies,
    random: SeededRandom,
    guard?: WatchGuard,
  ) {
    this.#guard = guard;
    this.name = name;
    this.#selection = selection;
    this.#dependencies = dependencies;
    this.#random = random;
  }

  /** Opens the watch at a random node, and moves it to another node after a while. */
  connect(): void {
    const { events, endpoints, coverage } = this.#dependencies;
    this.#unwatch();
    this.#node = this.#random.pick(endpoints);
    this.#watch = this.#dependencies.requests.newWatchId(this);
    if (this.#guard !== undefined) this.#nodes.set(this.#watch, this.#node);
    const connection = ++this.#connections;
    const resumes = this.#fromRevision !== undefined;
    const fromRevision = resumes ? this.#receivedRevision + 1 : undefined;
    const input: Input = {
      kind: 'watch',
      watch: this.#watch,
      selection: this.#selection,
      fromRevision,
      by: this.#guard?.by ?? 'internal',
    };
    const connected = this.#dependencies.sendInput(this.#node, input);
    if (connected && resumes) coverage.count('watch resumed');
    const lastsMs = connected
      ? this.#random.integer(1, CONNECTION_MAX_MS)
      : this.#random.integer(1, RECONNECT_MAX_MS);
    events.after(lastsMs * 1000, () => {
      if (connection === this.#connections) this.connect();
    });
    if (connected && this.#random.chance(0.2) && !this.#dependencies.calmed)
      this.#pauseForAWhile(this.#watch);
  }

  /** Reports that a node went down. If the watch was on that node, it reconnects. */
  nodeDown(node: NodeId): void {
    if (node !== this.#node || this.#watch === undefined) return;
    this.#watch = undefined;
    const connection = ++this.#connections;
    this.#dependencies.events.after(this.#random.integer(1, RECONNECT_MAX_MS) * 1000, () => {
      if (connection === this.#connections) this.connect();
    });
  }

  take(watch: WatchId, output: WatchOutput): void {
    if (this.#guard?.admits(this.#nodes.get(watch) ?? 0, output) === false) return;
    if (watch !== this.#watch) return;
    switch (output.kind) {
      case 'started': {
        if (this.#fromRevision === undefined) {
          this.#fromRevision = output.fromRevision;
          this.#receivedRevision = output.fromRevision - 1;
        }
        const expected = this.#receivedRevision + 1;
        claim(
          output.fromRevision === expected,
          'watch',
          () => `${this.name} was started at ${output.fromRevision} instead of ${expected}`,
        );
        return;
      }
      case 'events':
        this.#seen.push(...output.events);
        this.#receivedRevision = output.revision;
        return;
      case 'ended':
        if (output.code === 'REVISION_COMPACTED') this.#restart(output.message);
        this.nodeDown(this.#node);
        return;
    }
  }

  /** Returns all received events, with a separate record for each restart of the watch. For `reached`, see `#record`. */
  records(reached: Revision): readonly WatchRecord[] {
    return [...this.#earlierRecords, this.#record(reached)];
  }

  /** Restarts the watch after a node reported its next revision as compacted, and verifies that report. */
  #restart(message: string): void {
    const compacted = this.#dependencies.safety.reference.compactedRevision;
    claim(this.#receivedRevision + 1 <= compacted, 'watch', () => `${this.name}: ${message}, but it is not`);
    this.#dependencies.coverage.count('history compacted under a watch');
    this.#earlierRecords.push(this.#record(this.#receivedRevision));
    this.#fromRevision = undefined;
    this.#seen = [];
  }

  /** @param reached - all events up to this revision must have arrived */
  #record(reached: Revision): WatchRecord {
    return {
      name: this.name,
      selection: this.#selection,
      fromRevision: this.#fromRevision ?? this.#receivedRevision + 1,
      toRevision:
        this.#fromRevision === undefined ? this.#receivedRevision : Math.max(reached, this.#receivedRevision),
      events: this.#seen,
    };
  }

  #unwatch(): void {
    if (this.#watch !== undefined)
      this.#dependencies.sendInput(this.#node, { kind: 'unwatch', watch: this.#watch });
    this.#watch = undefined;
  }

  #pauseForAWhile(watch: WatchId): void {
    this.#dependencies.sendInput(this.#node, { kind: 'watch-pause', watch });
    this.#dependencies.events.after(this.#random.integer(1, 2000) * 1000, () => {
      if (this.#watch === watch) this.#dependencies.sendInput(this.#node, { kind: 'watch-resume', watch });
    });
  }
}
