import type { Command } from '../../../core/machine/framework/command.ts';
import { readRootState, readStateLimit } from '../../../core/machine/framework/root-records.ts';
import { TXN } from '../../../core/machine/root/txn/txn-requests.ts';
import { DELETED_RECORDS } from '../../../core/machine/store/history/mvcc-requests.ts';
import { tombstoneBytes } from '../../../core/machine/store/history/tombstones.ts';
import type { RecordTree } from '../../../core/records/record-tree.ts';
import type { Replica } from '../../../core/replica/replica.ts';
import type { ReplicaConfig } from '../../../core/replica/shared/config.ts';
import type { DiskCapacity, Input } from '../../../core/replica/shared/input.ts';
import type { Output } from '../../../core/replica/shared/output.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { claim } from '../violation.ts';

const NAME = 'a full store takes what frees space';

/** A node's free space before it processes a batch of inputs. */
export interface SpaceInfo {
  /** Whether the records take more space than the node's limit. */
  readonly isFull: boolean;
  /** Whether they have also used up the reserve for existing work. */
  readonly isReserveUsed?: boolean;
  /** Whether queue messages have used up their share of the node's storage limit. */
  readonly isFullOfMessages?: boolean;
  readonly diskSpace: DiskCapacity;
}

/**
 * Commands that a full store must reject, by state machine; `FREES` lists the commands that it must accept.
 * Commands of state machines in neither list are not checked.
 */
const GROWS: Readonly<Record<string, readonly string[]>> = {
  kv: ['put', 'compare-and-set'],
  shop: ['register-user', 'add-product', 'create-order', 'place-order'],
};
/** Commands that a full store must accept until its reserve is used up. */
const MAINTAINS: Readonly<Record<string, readonly string[]>> = {
  registry: ['register'],
  shop: ['start-session', 'pay-order', 'record-payment', 'confirm-order'],
};
const FREES: Readonly<Record<string, readonly string[]>> = {
  kv: ['delete'],
  registry: ['heartbeat', 'deregister'],
  sessions: ['open', 'keep-alive', 'close'],
  shop: ['delete-product', 'cancel-order'],
};

/** State machines whose commands may send a queue message. */
const MAY_SEND: readonly string[] = ['kvorum-queue', TXN];

/** Whether the records take more than `bytesMax` bytes plus that share of them, not counting the history, staged chunks and values on disk. */
export function isStoreFull(tree: RecordTree, bytesMax: number, share = 0): boolean {
  const uncounted = readRootState(tree).historyBytes + tombstoneBytes(tree) + tree.space(TXN).settledBytes;
  const coldBytes = readStateLimit(tree)?.diskBytes === undefined ? 0 : tree.coldBytes;
  return (tree.settledBytes - uncounted - coldBytes) / bytesMax > 1 + share;
}

/**
 * Checks a node's responses to a batch of commands. With enough space, no command is rejected for lack of space.
 * A full store rejects commands that add data, and accepts commands that free space. Sessions can always be opened,
 * since every other command needs a session.
 *
 * @throws Violation
 */
export function checkSpace(inputs: readonly Input[], { replies }: Output, space: SpaceInfo): void {
  const { isFull, isReserveUsed = false, isFullOfMessages = false, diskSpace } = space;
  for (const input of inputs) {
    if (input.kind !== 'command') continue;
    const { machine } = input.command;
    const reply = replies.find(({ caller }) => caller === input.caller);
    const isRefused = reply?.kind === 'error' && reply.code === 'NO_SPACE';
    const isTaken = reply === undefined || reply.kind === 'result';
    const isShort = isFull || diskSpace !== 'ample' || (isFullOfMessages && MAY_SEND.includes(machine));
    claim(
      !isRefused || isShort,
      NAME,
      () => `a command of ${machine} was refused, and there is enough space`,
    );
    claim(
      !isRefused || diskSpace === 'full' || !isOf(FREES, input.command),
      NAME,
      () => `a command of ${machine} that needs no space was refused`,
    );
    claim(
      !isTaken || !isFull || !isOf(GROWS, input.command),
      NAME,
      () => `a command of ${machine} that needs space was taken`,
    );
    claim(
      !isOf(MAINTAINS, input.command) || (isReserveUsed ? !isTaken : !isRefused || diskSpace === 'full'),
      NAME,
      () =>
        `a command of ${machine} was ${isRefused ? 'refused before' : 'taken after'} the reserve was used up`,
    );
  }
}

function isOf(kinds: Readonly<Record<string, readonly string[]>>, { machine, body }: Command): boolean {
  return kinds[machine]?.includes((body as { readonly kind: string }).kind) === true;
}

/** Free space of a simulated disk. It is small, like the values of the workloads. */
const FREE_BYTES: Readonly<Record<DiskCapacity, number>> = {
  ample: Infinity,
  tight: 8_000,
  low: 800,
  full: 0,
};
const RESERVE_BYTES = 1_000;

/** Returns the inputs that report a disk's free space to a replica. */
export function spaceInputs(diskSpace: DiskCapacity): readonly Input[] {
  return [
    { kind: 'free-space', bytes: FREE_BYTES[diskSpace], reserveBytes: RESERVE_BYTES },
    { kind: 'disk-space', diskSpace },
  ];
}

/** Checks that a node does not store deleted or expired values again if its disk has no space for them. */
export class LowDiskCheck {
  #freeBytes = Infinity;
  #storedIndex: Index;

  constructor(storedIndex: Index) {
    this.#storedIndex = storedIndex;
  }

  /** @throws Violation */
  afterTurn(
    inputs: readonly Input[],
    { state }: Pick<Output, 'state'>,
    replica: Pick<Replica, 'status'>,
    { stateBytesMax, logEntriesMax }: Pick<ReplicaConfig, 'stateBytesMax' | 'logEntriesMax'>,
  ): void {
    for (const input of inputs) if (input.kind === 'free-space') this.#freeBytes = input.bytes;
    if (state === undefined) return;
    const storedIndex = this.#storedIndex;
    this.#storedIndex = state.applied.index;
    if (this.#freeBytes === Infinity) return;
    // A node waits for the compaction of the history only while its log stays short.
    const { lastIndex, revision, compactedRevision } = replica.status();
    if (lastIndex - storedIndex >= logEntriesMax / 2 || revision === compactedRevision) return;
    let bytes = 0;
    for (const change of state.changes)
      if (change.space === DELETED_RECORDS && change.stamp !== change.stampBefore) bytes += change.bytes;
    claim(
      bytes <= Math.max(this.#freeBytes, stateBytesMax / 256),
      NAME,
      () => `a node stores ${bytes} bytes of deleted values, and its disk has ${this.#freeBytes} free`,
    );
  }
}
