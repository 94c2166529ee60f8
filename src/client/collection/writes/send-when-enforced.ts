import { COLLECTIONS } from '../../../core/machine/features/collection/collection-requests.ts';
import type { DefineCollection } from '../../../core/machine/features/collection/collection-types.ts';
import { definitionOf } from '../../../core/machine/features/collection/index-keys.ts';
import { isObject } from '../../../lib/base/is-object.ts';
import { Backoff, sleep } from '../../../lib/process/retry.ts';
import type { Reply } from '../../calls/call.ts';
import { timeLeft } from '../../calls/time-left.ts';
import type { ClusterChannel } from '../../cluster-channel.ts';
import type { WriteOptions } from '../../options.ts';
import { accepted, isCollectionRefusal } from '../collection-errors.ts';

const BACKOFF_MIN_MS = 10;
const BACKOFF_MAX_MS = 250;

/**
 * Sends a command that may write documents. A node refuses a new value for a unique index that is still building, since
 * it cannot check that value yet. The command is then sent again until the index is built. `shape` gets the refusal if
 * the call's timeout ends first.
 */
export function sendWhenEnforced<T>(
  cluster: ClusterChannel,
  machine: string,
  body: object,
  options: WriteOptions,
  shape: (reply: Reply) => T,
): Promise<T> {
  const left = timeLeft(options, cluster.timeoutMs);
  let backoff: Backoff | undefined;
  const send = (call: WriteOptions): Promise<T> =>
    cluster.command<T | Promise<T>>(machine, () => body, call, onReply) as Promise<T>;
  const onReply = (reply: Reply): T | Promise<T> => {
    const definition = buildingIndexOf(reply.result);
    if (definition === undefined) return shape(reply);
    const waitMs = (backoff ??= new Backoff(BACKOFF_MIN_MS, BACKOFF_MAX_MS)).nextMs();
    // The rest of the time is for the next attempt, whose timeout would leave its outcome unknown.
    const isLate = 2 * waitMs > (left().timeoutMs ?? Infinity);
    return isLate ? shape(reply) : resend(definition, waitMs);
  };
  const resend = async (definition: DefineCollection, waitMs: number): Promise<T> => {
    // If the refused write was to create the index, the refusal has undone that too.
    await cluster.command(
      COLLECTIONS,
      () => definition,
      left(),
      ({ result }) => accepted(result),
    );
    await sleep(waitMs, { signal: options.signal });
    return send(left());
  };
  return send(options);
}

/** Returns the command that creates or advances the index for which a write, alone or in a transaction, was refused. */
function buildingIndexOf(outcome: unknown): DefineCollection | undefined {
  if (!isObject(outcome) || outcome['kind'] !== 'refused') return undefined;
  const refused = outcome['result'] ?? outcome;
  if (!isCollectionRefusal(refused) || refused.reason !== 'index-not-ready') return undefined;
  const { collection, keyField: key, status } = refused;
  if (key === undefined || status.state !== 'building') return undefined;
  const definition = { key, indexes: [definitionOf(status)] };
  return { kind: 'define', collection, definition, backfilled: status.backfilled };
}
