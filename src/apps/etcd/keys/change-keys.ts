import { revisionRefused } from '../../../client/revision-refused.ts';
import { MVCC_REQUESTS } from '../../../core/machine/store/history/mvcc-requests.ts';
import type { CallContext } from '../calls/etcd-call.ts';
import { EtcdError, TooLargeError } from '../calls/etcd-error.ts';
import type { Draft, Message } from '../messages/messages.ts';
import { checkPut, preservesCurrent } from './current-values.ts';
import { keyValueMessage } from './key-value-message.ts';
import { deletedSelections, rangeOf } from './keys-of.ts';
import { NO_STEP, transact } from './transaction.ts';

type Deletion = Message<'DeleteRangeRequest'>;
type Deleted = Draft<'DeleteRangeResponse'>;

/** Number of keys in one part of a large deletion. It leaves capacity for keys that are added in the meantime. */
const PART_KEYS_MAX = 5_000;

export async function put(
  request: Message<'PutRequest'>,
  context: CallContext,
): Promise<Draft<'PutResponse'>> {
  checkPut(request);
  if (preservesCurrent(request)) {
    const { header, responses } = await oneStep({ request_put: request }, context);
    return { ...responses?.[0]?.response_put, header };
  }
  const { client, timeoutMs } = context;
  const { revision, previous } = await client.kv.put(request.key, request.value, {
    timeoutMs,
    ...(request.lease !== 0n && { lease: request.lease }),
    ...(request.prev_kv && { previous: true }),
  });
  return { header: context.header(revision), prev_kv: previous && keyValueMessage(previous) };
}

/** Deletes a range in one revision. A range too large for one transaction is deleted over several revisions. */
export async function deleteRange(request: Deletion, context: CallContext): Promise<Deleted> {
  try {
    return await deleteAtomically(request, context);
  } catch (error) {
    if (!(error instanceof TooLargeError) || rangeOf(request) === undefined) throw error;
    return deleteInParts(request, context);
  }
}

async function deleteAtomically(request: Deletion, context: CallContext): Promise<Deleted> {
  const { header, responses } = await oneStep({ request_delete_range: request }, context);
  return { ...responses?.[0]?.response_delete_range, header };
}

async function deleteInParts(request: Deletion, context: CallContext): Promise<Deleted> {
  const results: Deleted[] = [];
  try {
    for (const part of deletedSelections(request))
      for await (const result of deletePages({ ...request, ...part }, context)) results.push(result);
  } catch (error) {
    // Once some keys are deleted, report a timeout: clients take any other code to mean that nothing was deleted.
    throw results.length === 0 ? error : new EtcdError('unavailable', 'request timed out', { cause: error });
  }
  return {
    ...results.at(-1),
    deleted: results.reduce((sum, { deleted = 0 }) => sum + deleted, 0),
    prev_kvs: results.flatMap(({ prev_kvs = [] }) => prev_kvs),
  };
}

/** Deletes a range in one transaction for each `PART_KEYS_MAX` keys, and yields their results. */
async function* deletePages(request: Deletion, context: CallContext): AsyncGenerator<Deleted> {
  const options = { timeoutMs: context.timeoutMs, limit: PART_KEYS_MAX, keysOnly: true };
  for (let key: Uint8Array | undefined = request.key; key !== undefined;) {
    const rest: Deletion = { ...request, key };
    const { entries, next } = await context.client.kv.range(rangeOf(rest) ?? { from: key }, options);
    const last = next === undefined ? undefined : entries.at(-1);
    key = last && Buffer.concat([last.keyBytes, Uint8Array.of(0)]);
    yield deleteAtomically({ ...rest, range_end: key ?? request.range_end }, context);
  }
}

/** Compacts the MVCC history before a revision. A watch can still start at that revision. */
export async function compact(
  { revision }: Message<'CompactionRequest'>,
  { client, timeoutMs, header }: CallContext,
): Promise<Draft<'EmptyResponse'>> {
  // Raise the revision to at least 1, since no key is older than that.
  const command = { kind: 'compact', revision: Math.max(1, revision), keepEvents: true } as const;
  const { result } = await client.machine(MVCC_REQUESTS).command(command, { timeoutMs });
  if (result.kind === 'refused') throw revisionRefused(result);
  return { header: header() };
}

function oneStep(
  operation: Partial<Message<'RequestOp'>>,
  context: CallContext,
): Promise<Draft<'TxnResponse'>> {
  return transact({ compare: [], success: [{ ...NO_STEP, ...operation }], failure: [] }, context);
}
