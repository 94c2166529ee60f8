import type { Client } from '../../src/client/client.ts';
import { QUEUE_REQUESTS } from '../../src/core/machine/features/queue/queue-requests.ts';
import { present } from '../../src/lib/base/assert.ts';
import { DAY_MS } from '../../src/lib/base/time-units.ts';

/**
 * Stores a half-finished job that is no run of `defineWorkflow`: it has done the step `charge`, and waits for the signal
 * `paid`. The queue must have no ready message. Returns the job's id.
 */
export async function storeJobWithSteps(client: Client, queue: string, customId?: string): Promise<number> {
  await client.queue(queue).send('{}', customId === undefined ? {} : { id: customId });
  const [message] = await client.queue(queue).receive();
  const { id, receipt } = present(message, 'the job is delivered');
  const machine = client.machine(QUEUE_REQUESTS);
  const job = { queue, id, receipt };
  const value = Buffer.from('"a secret"');
  await machine.command({ kind: 'step', ...job, name: 'charge', state: 'done', value, tookMs: 1 });
  await machine.command({ kind: 'wait', ...job, name: 'paid', timeoutMs: DAY_MS });
  return id;
}
