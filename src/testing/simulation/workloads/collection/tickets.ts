/** The collections of `CollectionWorkload`, and the parts of their indexes that it reads. */

import { INDEXES_MAX } from '../../../../core/machine/features/collection/collection-limits.ts';
import type {
  CollectionDefinition,
  IndexDefinition,
  IndexSpan,
} from '../../../../core/machine/features/collection/collection-types.ts';
import {
  encodeValue,
  INDEX_END,
  primaryIndex,
} from '../../../../core/machine/features/collection/index-keys.ts';

/** A document of the workload. Its text is lower-case ASCII, so `<` orders it as an index does. */
export interface Ticket {
  readonly id: number;
  readonly [field: string]: unknown;
}

export const TICKETS = 'tickets';
/** A collection that only gets racing inserts, so that no later write changes who has won. */
export const ACCOUNTS = 'accounts';
/** Prefix of the keys that transactions write together with documents. */
export const TICKET_KEYS = 'document/';

const BY_STATUS = index('byStatus', ['status', 'rank']);
const BY_EMAIL = { ...index('byEmail', ['email']), unique: true };
const BY_OWNER = index('byOwner', ['owner.name']);

/**
 * The indexes that the new deployment adds. Most are on a field that no document has. They store nothing, but share
 * each step of the backfill, which then passes only 33 documents. So a small collection needs several steps.
 */
export const ADDED_INDEXES: readonly IndexDefinition[] = [
  BY_EMAIL,
  BY_OWNER,
  ...Array.from({ length: INDEXES_MAX - 3 }, (_, at) => index(`s${at}`, ['none'])),
];

export const OLD_DEFINITION: CollectionDefinition = { key: 'id', indexes: [BY_STATUS] };
export const NEW_DEFINITION: CollectionDefinition = { key: 'id', indexes: [BY_STATUS, ...ADDED_INDEXES] };
export const ACCOUNTS_DEFINITION: CollectionDefinition = { key: 'id', indexes: [BY_EMAIL] };

/** A part of an index of the tickets: as positions for the cluster, and as a predicate for the checkers. */
export interface View {
  readonly span: IndexSpan;
  readonly contains: (ticket: Ticket) => boolean;
}

/** The view of the live query. Its index is ready whenever the collection exists. */
export const OPEN_TICKETS: View = view(
  BY_STATUS,
  encode('open'),
  encode('open') + INDEX_END,
  ({ status }) => {
    return status === 'open';
  },
);

export const VIEWS: readonly View[] = [
  OPEN_TICKETS,
  view(BY_STATUS, encode('done', -2), encode('done', 1.5), ({ status, rank }) => {
    return status === 'done' && typeof rank === 'number' && rank >= -2 && rank < 1.5;
  }),
  view(BY_EMAIL, '', INDEX_END, () => true),
  view(BY_OWNER, encode('ann'), encode('ann') + INDEX_END, ({ owner }) => {
    return (owner as { readonly name?: unknown } | undefined)?.name === 'ann';
  }),
  view(primaryIndex('id'), encode(30), encode(40), ({ id }) => id >= 30 && id < 40),
];

function index(name: string, on: readonly string[]): IndexDefinition {
  return { name, on, unique: false, collation: 'alphabetical' };
}

function view(of: IndexDefinition, from: string, to: string, contains: View['contains']): View {
  return { span: { collection: TICKETS, index: of, from, to }, contains };
}

function encode(...values: readonly unknown[]): string {
  return values.map((value) => encodeValue(value, 'alphabetical')).join('');
}
