import { QUEUES } from '../core/machine/features/queue/queue-requests.ts';
import { TXN } from '../core/machine/root/txn/txn-requests.ts';
import { isObject } from '../lib/base/is-object.ts';

/**
 * Returns a command in which each message to send has this value in a field, or lacks the field, also within a transaction. Returns the
 * same object if that changes nothing.
 */
export function setSendField(
  machine: unknown,
  body: unknown,
  name: 'traceparent' | 'generatedId',
  value: string | undefined,
): unknown {
  if (!isObject(body)) return body;
  if (machine === QUEUES) {
    const { [name]: given, ...rest } = body;
    if (body['kind'] !== 'send' || given === value) return body;
    return value === undefined ? rest : { ...rest, [name]: value };
  }
  if (machine !== TXN) return body;
  if (body['kind'] === 'command') {
    const nested = setSendField(body['machine'], body['body'], name, value);
    return nested === body['body'] ? body : { ...body, body: nested };
  }
  let txn = body;
  for (const branch of ['success', 'failure']) {
    const operations = body[branch];
    if (!Array.isArray(operations)) continue;
    const changed = operations.map((operation) => setSendField(TXN, operation, name, value));
    if (changed.some((operation, at) => operation !== operations[at])) txn = { ...txn, [branch]: changed };
  }
  return txn;
}
