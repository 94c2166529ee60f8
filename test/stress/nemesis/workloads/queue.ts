import { setTimeout as sleep } from 'node:timers/promises';
import { waitUntil } from '../../../../cluster/wait-until.ts';
import { op } from '../../../../src/client/txn/operations.ts';
import type { CallResult } from '../history.ts';
import type { WorkloadClient, Workload } from './workload.ts';

const QUEUE = 'work';
/** Visibility timeout: a message that a consumer abandons is redelivered after this time. */
const VISIBILITY_TIMEOUT_MS = 1_000;
const WAIT_MS = 500;
/** High enough that no message is dead-lettered, however often consumers abandon it. */
const ATTEMPTS = 1_000;
const EMPTY_TIMEOUT_MS = 60_000;

/**
 * Each client sends messages and consumes those of all clients. A consumer puts the key named in the message, in the
 * same transaction as the acknowledgement. Some consumers abandon a message, as if they had crashed, or are too slow.
 */
export function queueWorkload(seats: number): Workload {
  return {
    name: 'queue',
    seats,
    async run(seat: WorkloadClient): Promise<void> {
      for (let turn = 0; !seat.stopped; turn++) {
        await send(seat, `done/${seat.name}.${turn}`);
        await seat.pause();
        await seat.call({ op: 'work', key: QUEUE }, () => work(seat));
        await seat.pause();
      }
      await waitUntil({ what: 'an empty queue', timeoutMs: EMPTY_TIMEOUT_MS }, async () => {
        await seat.call({ op: 'work', key: QUEUE }, () => work(seat));
        const counted = await seat.call({ op: 'count', key: QUEUE, reads: true }, () => count(seat));
        return counted.output === 0 ? true : undefined;
      });
    },
  };
}

/** Sends a message, usually in the sender's message group. */
async function send({ client, random, call, name }: WorkloadClient, key: string): Promise<void> {
  const group = random.chance(0.7) ? { group: name } : {};
  await call({ op: 'send', key, value: group }, async () => ({
    output: await client.queue(QUEUE).send(key, { attempts: ATTEMPTS, ...group }),
  }));
}

async function work({ client, random, stopped }: WorkloadClient): Promise<CallResult> {
  const [message] = await client.queue(QUEUE).receive({ finishMs: VISIBILITY_TIMEOUT_MS, waitMs: WAIT_MS });
  if (message === undefined) return { output: 'nothing to do' };
  if (!stopped && random.chance(0.05)) return { output: 'left' };
  if (!stopped && random.chance(0.05)) await sleep(2 * VISIBILITY_TIMEOUT_MS);
  const { kind } = await client.txn().do(op.put(message.text(), ''), message.op.acknowledge()).commit();
  return { output: kind };
}

async function count({ client }: WorkloadClient): Promise<CallResult> {
  const counts = await client.queue(QUEUE).counts();
  return { output: Object.values(counts).reduce((sum, each) => sum + each, 0) };
}
