import { countQuery, getQuery, rangeQuery } from '../../../client/kv/key-requests.ts';
import { KeyValue } from '../../../client/kv/key-value.ts';
import { readRange } from '../../../client/kv/read-range.ts';
import { deleteAnyRange, op, type Operation } from '../../../client/txn/operations.ts';
import { RANGE_LIMIT_MAX } from '../../../core/machine/store/keys/kv-limits.ts';
import type { KvQueryResult, KvQueryRequest } from '../../../core/machine/store/keys/kv-types.ts';
import type { Message } from '../messages/messages.ts';
import { keyValueMessage } from './key-value-message.ts';
import { deletedSelections, isWithin, rangeOf } from './keys-of.ts';
import { filterOf, orderOf, matchesRevisionFilter } from './range-details.ts';
import type { EtcdTxnStep, StepOptions } from './step.ts';
import { DEFAULT_RANGE_REQUEST } from './transaction-view.ts';

type Request = Message<'RangeRequest'>;

/** Reads keys within a transaction. */
export function readStep(request: Request, { readsLater }: StepOptions): EtcdTxnStep {
  const readAgain: EtcdTxnStep['respond'] = async (_, seen) => ({
    response_range: { ...(await seen.read(request)), header: seen.header },
  });
  if (readsLater) return { operations: [], respond: readAgain };
  const keys = rangeOf(request);
  if (keys === undefined) return readKeyStep(request);
  const bounds = readRange(keys, 'Range');
  const counting = query(countQuery(bounds, revisionOf(request)));
  if (request.count_only)
    return {
      operations: [counting],
      respond: ([found], { header }) => ({ response_range: { header, count: countIn(found) } }),
    };
  const filter = filterOf(request);
  const reading = query(
    rangeQuery(bounds, {
      limit: request.limit > 0 ? Math.min(request.limit, RANGE_LIMIT_MAX) : RANGE_LIMIT_MAX,
      keysOnly: request.keys_only,
      ...orderOf(request),
      ...filter,
      ...revisionOf(request),
    }),
  );
  const isWhole = request.limit <= 0 && Object.keys(filter).length === 0;
  return {
    operations: isWhole ? [reading] : [reading, counting],
    respond: ([found, counted], seen) => {
      const { header } = seen;
      const { entries, more } = found as KvQueryResult & { readonly kind: 'range' };
      if (more && (request.limit <= 0 || entries.length < request.limit)) return readAgain([], seen);
      const kvs = entries.map((entry) => keyValueMessage(KeyValue.of(entry)));
      return { response_range: { header, kvs, more, count: isWhole ? kvs.length : countIn(counted) } };
    },
  };
}

function readKeyStep(request: Request): EtcdTxnStep {
  const get = query(getQuery(request.key, revisionOf(request)));
  return {
    operations: [get],
    respond: ([found], { header }) => {
      const { entry } = found as KvQueryResult & { readonly kind: 'get' };
      if (entry === undefined) return { response_range: { header } };
      const value = KeyValue.of(entry);
      const isShown = !request.count_only && matchesRevisionFilter(value, filterOf(request));
      const kvs = isShown ? [keyValueMessage(value, { keysOnly: request.keys_only })] : [];
      return { response_range: { header, kvs, count: 1 } };
    },
  };
}

/** Deletes keys within a transaction. */
export function deleteStep(request: Message<'DeleteRangeRequest'>, { readsLater }: StepOptions): EtcdTxnStep {
  const keys = rangeOf(request);
  if (keys === undefined)
    return {
      operations: [op.delete(request.key, { previous: request.prev_kv && !readsLater })],
      respond: async ([result], seen) => {
        const { existed, previous } = result as { existed: boolean; previous: KeyValue | undefined };
        const isMissing = existed && request.prev_kv && readsLater;
        const found = isMissing
          ? await seen.readPrevious(request.key)
          : previous && keyValueMessage(previous);
        if (existed) seen.recordChange(request.key);
        const prev_kvs = found === undefined ? [] : [found];
        return { response_delete_range: { header: seen.header, deleted: existed ? 1 : 0, prev_kvs } };
      },
    };
  const deleting = deleteAnyRange(keys);
  const { prev_kv } = request;
  const parts = deletedSelections(request);
  return {
    operations: prev_kv && !readsLater ? [op.range(keys), deleting] : [deleting],
    respond: async (results, seen) => {
      const { deleted } = results.at(-1) as { readonly deleted: number };
      const { entries = [] } = results[0] as { readonly entries?: readonly KeyValue[] };
      const read = entries.filter(({ keyBytes }) => parts.some((part) => isWithin(keyBytes, part)));
      const isCut = prev_kv && read.length < deleted;
      const prev_kvs = isCut
        ? (await Promise.all(parts.map((part) => seen.read({ ...DEFAULT_RANGE_REQUEST, ...part })))).flatMap(
            ({ kvs = [] }) => kvs,
          )
        : read.map((entry) => keyValueMessage(entry));
      if (deleted > 0) for (const part of parts) seen.recordDeletion(part);
      return { response_delete_range: { header: seen.header, deleted, prev_kvs } };
    },
  };
}

function query(request: KvQueryRequest): Operation<unknown> {
  return { request, shape: (result) => result };
}

function countIn(result: unknown): number {
  return (result as KvQueryResult & { readonly kind: 'range' }).count;
}

function revisionOf({ revision }: Request): { readonly revision?: number } {
  return revision > 0 ? { revision } : {};
}
