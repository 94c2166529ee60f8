/** A receipt holds all that any process of the API needs to settle a delivery. It is opaque to callers. */

import { toBinary } from '../../../client/bytes.ts';
import type { QueueMessage } from '../../../client/queue/queue-message.ts';
import type { QueueReceipt } from '../../../core/machine/features/queue/queue-types.ts';
import { invalidBodyField } from '../../shared/input-validator.ts';

interface Receipt extends Pick<QueueMessage, 'attempt' | 'retainsResult'> {
  readonly delivery: QueueReceipt;
}

export function writeReceipt(job: string, { id, receipt, attempt, retainsResult }: QueueMessage): string {
  return Buffer.from(`${id} ${receipt} ${attempt} ${Number(retainsResult)} ${job}`).toString('base64url');
}

/** @throws Problem `invalid` */
export function readReceipt(job: string, text: string): Receipt {
  const [, id, receipt, attempt, retains, name] =
    /^(\d+) ([1-9]\d*) (\d+) ([01]) (.*)$/s.exec(Buffer.from(text, 'base64url').toString()) ?? [];
  if (name !== job)
    throw invalidBodyField('/receipt', `is not one that \`receive\` of ${JSON.stringify(job)} has returned`);
  return {
    delivery: { queue: toBinary(job), id: Number(id), receipt: Number(receipt) },
    attempt: Number(attempt),
    retainsResult: retains === '1',
  };
}
