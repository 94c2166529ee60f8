import { QUEUES } from '../core/machine/features/queue/queue-requests.ts';
import { TXN } from '../core/machine/root/txn/txn-requests.ts';
import { isObject } from '../lib/base/is-object.ts';

/**
 * Returns a command in which each message to send has this `traceparent`, or none, also within a transaction. Returns the
 * same object if that changes nothing.
 */
export function setTraceparent(machine: unknown, body: unknown, traceparent: string | undefined): unknown {
  if (!isObject(body)) return body;
  if (machine === QUEUES) {
    const { traceparent: given, ...rest } = body;
    if (body['kind'] !== 'send' || given === traceparent) return body;
    return traceparent === undefined ? rest : { ...rest, traceparent };
  }
  if (machine !== TXN) return body;
  if (body['kind'] === 'command') {
    const nested = setTraceparent(body['machine'], body['body'], traceparent);
    return nested === body['body'] ? body : { ...body, body: nested };
  }
  let txn = body;
  for (const branch of ['success', 'failure']) {
    const operations = body[branch];
    if (!Array.isArray(operations)) continue;
    const changed = operations.map((operation) => setTraceparent(TXN, operation, traceparent));
    if (changed.some((operation, at) => operation !== operations[at])) txn = { ...txn, [branch]: changed };
  }
  return txn;
}
