import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KvFilter, KvOrder } from '../../../core/machine/store/keys/kv-types.ts';
import type { Message } from '../messages/messages.ts';

type Request = Message<'RangeRequest'>;

const ORDERS: Readonly<Record<Request['sort_target'], KvOrder | undefined>> = {
  KEY: undefined,
  VERSION: 'version',
  CREATE: 'createRevision',
  MOD: 'modRevision',
  VALUE: 'value',
};

/** Returns the sort order of a response. Without a sort field, entries are sorted by key. */
export function orderOf({ sort_order, sort_target }: Request): {
  readonly sortBy?: KvOrder;
  readonly reverse?: boolean;
} {
  const sortBy = ORDERS[sort_target];
  return { ...(sortBy !== undefined && { sortBy }), ...(sort_order === 'DESCEND' && { reverse: true }) };
}

/** Returns the revision bounds of a request. A bound of 0 is ignored, and a negative maximum excludes every key. */
export function filterOf(request: Request): KvFilter {
  if (request.max_mod_revision < 0 || request.max_create_revision < 0)
    return { modRevisionMin: Number.MAX_SAFE_INTEGER };
  const limits = {
    modRevisionMin: request.min_mod_revision,
    modRevisionMax: request.max_mod_revision,
    createRevisionMin: request.min_create_revision,
    createRevisionMax: request.max_create_revision,
  };
  return Object.fromEntries(Object.entries(limits).filter(([, limit]) => limit > 0));
}

/** Whether an entry is within the revision bounds. */
export function matchesRevisionFilter({ modRevision, createRevision }: KeyValue, filter: KvFilter): boolean {
  const { modRevisionMin = 0, modRevisionMax = Infinity } = filter;
  const { createRevisionMin = 0, createRevisionMax = Infinity } = filter;
  return (
    modRevision >= modRevisionMin &&
    modRevision <= modRevisionMax &&
    createRevision >= createRevisionMin &&
    createRevision <= createRevisionMax
  );
}
