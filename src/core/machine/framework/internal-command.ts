/** The bodies of clock commands (see `CLOCK`), by which the leader changes the state without a client's request. */

import type { NodeId } from '../../../lib/base/flavor.ts';
import { isObject } from '../../../lib/base/is-object.ts';
import { CLOCK, type Command } from './command.ts';
import type { StateLimitRecord } from './root-records.ts';

/** A decoded body. The log stores it without `kind`, which `decodeInternal` derives from a field. */
export type InternalCommand =
  /** Only advances log time. */
  | { readonly kind: 'tick' }
  /** Asks every node for the hash of its state. */
  | { readonly kind: 'audit' }
  | ({ readonly kind: 'search-key' } & SearchKey)
  | ({ readonly kind: 'upgrade' } & Upgrade)
  | ({ readonly kind: 'migrate' } & MigrateRecords)
  | ({ readonly kind: 'reclaim-space' } & ReclaimSpace)
  | ({ readonly kind: 'state-limit' } & SetStateLimit)
  | ({ readonly kind: 'chunk' } & TxnChunk)
  /** For the built-in state machine that has this name among its `internalCommands`. */
  | { readonly kind: 'feature'; readonly name: string; readonly body: unknown };

/** The body of the command `audit`. That of `tick` is null. */
export const AUDIT = 'audit';

/** Starts a `KeySearch` on every node. */
export interface SearchKey {
  /** Name of the record space. */
  readonly searchKeyIn: string;
}

/** Lets the cluster use what all members support. */
export interface Upgrade {
  /** The new cluster version. The version never decreases. */
  readonly raiseTo?: number;
  /** Random cluster number, used if the cluster has none yet. */
  readonly number?: number;
  /**
   * Number of revisions to skip, in a cluster that starts from another cluster's records. The command also raises the
   * cluster version, so that an older node, which would ignore this field, cannot apply it.
   */
  readonly skip?: number;
  /** With `skip`, from cluster version 14: IDs are skipped too, and both they and the revision reach at least this number. */
  readonly floor?: number;
  /** The members, if the version rises to 21 or beyond. Earlier versions kept the records about former members. */
  readonly members?: readonly NodeId[];
  /** Custom state machines that every member runs. */
  readonly enable?: readonly string[];
  readonly activate?: readonly Activation[];
}

/** What every member runs of a state machine. */
export interface Activation {
  readonly name: string;
  readonly version: number;
  /** Versions whose migrations the records need. */
  readonly migrations: readonly number[];
  /** Commands and fields that every member knows; see `request-shape.ts`. */
  readonly known: readonly string[];
}

/** Migrates at most `records` further records of a state machine. */
export interface MigrateRecords {
  readonly migrate: string;
  readonly records: number;
}

/** Reclaims space in a full store. */
export interface ReclaimSpace {
  /** Size in bytes to which this command trims the history. The history may grow beyond it again afterwards. */
  readonly historyBytesMax: number;
  /** Ids of abandoned sessions to close. A session stays open if its client has become active again in the meantime. */
  readonly endSessions: readonly number[];
}

export interface SetStateLimit {
  readonly stateLimit: StateLimitRecord;
}

/** Part of an encoded command. It is the body of a clock command, or, for the last chunk, of the transaction's entry. */
export interface TxnChunk {
  readonly chunk: Uint8Array;
  /** Number of bytes in the earlier chunks. At 0, the chunks of any other transaction are discarded. */
  readonly offset: number;
}

/** The kind of a body, by a field that only this kind has. */
const KINDS: Readonly<Record<string, InternalCommand['kind']>> = {
  searchKeyIn: 'search-key',
  raiseTo: 'upgrade',
  skip: 'upgrade',
  enable: 'upgrade',
  activate: 'upgrade',
  migrate: 'migrate',
  endSessions: 'reclaim-space',
  stateLimit: 'state-limit',
  chunk: 'chunk',
};

/** Returns the internal command that a clock command carries; undefined for any other command. */
export function decodeInternal({
  machine,
  body,
}: Pick<Command, 'machine' | 'body'>): InternalCommand | undefined {
  if (machine !== CLOCK) return undefined;
  if (!isObject(body)) return { kind: body === AUDIT ? 'audit' : 'tick' };
  for (const name in body)
    if (Object.hasOwn(KINDS, name)) return { ...body, kind: KINDS[name] } as InternalCommand;
  return { kind: 'feature', name: Object.keys(body)[0] ?? '', body };
}
