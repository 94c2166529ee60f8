/** The collections of `CollectionWorkload`, and the parts of their indexes that it reads. */

import { INDEXES_MAX } from '../../../../core/machine/features/collection/collection-limits.ts';
import type {
  CollectionDefinition,
  IndexDefinition,
  IndexSpan,
} from '../../../../core/machine/features/collection/collection-types.ts';
import {
  encodeValue,
  endOfIndex,
  INDEX_END,
  primaryIndex,
} from '../../../../core/machine/features/collection/index-keys.ts';

/** A document of the workload. Its text is ASCII, and in lower case except in `nick`, so `<` orders it as an index does. */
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
const BY_TAG = { ...index('byTag', ['tags', 'rank']), each: 'tags' };
const BY_DUE: IndexDefinition = {
  ...index('byDue', ['status', 'due']),
  missing: 'last',
  where: [{ field: 'hidden', equals: 'null' }],
};
const BY_NICK: IndexDefinition = { ...index('byNick', ['nick']), unique: true, collation: 'caseless' };

/**
 * The indexes that the new deployment adds. Most are on a field that no document has. They store nothing, but share
 * each step of the backfill, which then passes only 33 documents. So a small collection needs several steps.
 */
export const ADDED_INDEXES: readonly IndexDefinition[] = [
  BY_EMAIL,
  BY_OWNER,
  BY_TAG,
  BY_DUE,
  BY_NICK,
  ...Array.from({ length: INDEXES_MAX - 6 }, (_, at) => index(`s${at}`, ['none'])),
];

export const OLD_DEFINITION: CollectionDefinition = { key: 'id', indexes: [BY_STATUS] };
export const NEW_DEFINITION: CollectionDefinition = { key: 'id', indexes: [BY_STATUS, ...ADDED_INDEXES] };
export const ACCOUNTS_DEFINITION: CollectionDefinition = { key: 'id', indexes: [BY_EMAIL] };

/** A part of an index of the tickets: as positions for the cluster, and as a predicate for the checkers. */
export interface View {
  readonly span: IndexSpan;
  readonly contains: (ticket: Ticket) => boolean;
  /** Number of the index's first fields that do not order the view, because they select its ranges or a list's item. */
  readonly fixedFields?: number;
}

/** The view of the live query. Its index is ready whenever the collection exists. */
export const OPEN_TICKETS: View = view(
  BY_STATUS,
  encode('open'),
  encode('open') + INDEX_END,
  ({ status }) => status === 'open',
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
  {
    ...view(
      BY_TAG,
      encode('a'),
      encode('a') + INDEX_END,
      ({ tags }) => Array.isArray(tags) && tags.includes('a'),
    ),
    fixedFields: 1,
  },
  {
    span: {
      collection: TICKETS,
      index: BY_DUE,
      from: '',
      to: endOfIndex(BY_DUE),
      prefixes: [encode('new'), encode('open')],
    },
    contains: ({ status }) => status === 'new' || status === 'open',
    fixedFields: 1,
  },
  view(BY_NICK, '', INDEX_END, () => true),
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
