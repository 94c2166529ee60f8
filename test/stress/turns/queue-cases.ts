import type { Client } from '../../../src/client/client.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import {
  COPIES,
  DAY_MS,
  list,
  Machine,
  repeat,
  replay,
  task,
  type TurnCase,
  untilSettled,
} from './turn-case.ts';

const queues = new Machine('kvorum-queue');
const body = new Uint8Array(100);
const PAGE = { limit: 1_000 };
const of = (copy: number): object => ({ queue: `queue-${copy % COPIES}` });

interface Receipt {
  readonly id: number;
  readonly receipt: number;
}

async function receive(client: Client, queue: object, max = 1_000): Promise<Receipt[]> {
  const fields = { ...queue, max, finishMs: DAY_MS };
  const { messages } = await queues.send<{ messages: Receipt[] }>(client, 'receive', fields);
  return messages.map(({ id, receipt }) => ({ id, receipt }));
}

const stepped: object[] = [];

export const QUEUE_CASES: readonly TurnCase[] = [
  queues.fill('send', COPIES * 10_000, (at) => ({
    ...of(at),
    body,
    customId: `id-${at}`,
    history: 'full',
  })),
  queues.query('messages', '1,000 messages', (copy) => ({ ...of(copy), ...PAGE })),
  queues.command('receive', '1,000 messages', (copy) => ({ ...of(copy), max: 1_000, finishMs: 1_000 })),
  task('their redelivery', untilSettled),
  queues.command('acknowledge-all', '1,000 messages', async (copy, client) => ({
    ...of(copy),
    receipts: await receive(client, of(copy)),
  })),
  queues.query('history', '1,000 runs', (copy) => ({ ...of(copy), ...PAGE })),
  queues.command('free-ids', '10,000 IDs', (copy) => ({ ...of(copy), expiringWithinMs: 1_000 * DAY_MS })),
  {
    name: '2,000 messages fail',
    drives: ['kvorum-queue command give-back'],
    async run(client, copy) {
      const all = [...(await receive(client, of(copy))), ...(await receive(client, of(copy)))];
      await repeat(
        all.length,
        (at) => queues.send(client, 'give-back', { ...of(copy), ...all[at], isFinal: true }),
        16,
      );
    },
  },
  queues.command('report', '2,000 dead letters', (copy) => ({ ...of(copy), finishMs: DAY_MS })),
  queues.command('return', '1,000 dead letters', of),
  queues.command('configure', '9,000 messages', (copy) => ({
    ...of(copy),
    failedTtlMs: DAY_MS,
    historyTtlMs: 1,
  })),
  queues.command('purge', '1,000 dead letters', of),
  queues.command('purge', '1,000 waiting messages', (copy) => ({ ...of(copy), waiting: true })),
  task('receive one message of each queue', (client) =>
    repeat(
      COPIES,
      async (copy) => (stepped[copy] = { ...of(copy), ...(await receive(client, of(copy), 1))[0] }),
    ),
  ),
  queues.fill('step', COPIES * 1_000, (at) => ({
    ...stepped[at % COPIES],
    name: `step-${at}`,
    state: 'done',
  })),
  queues.query('steps', '1,000 steps', (copy) => ({ ...of(copy), id: (stepped[copy] as Receipt).id })),
  queues.command('acknowledge', '1,000 steps', (copy) => ({ ...stepped[copy] })),
  queues.command('pause', '8,000 messages', of),
  queues.fill('receive', 10_000, { ...of(0), max: 1, finishMs: DAY_MS, waits: true }),
  queues.command('resume', '10,000 consumers', of),
  queues.fill('send', 10_000, (at) => ({ queue: `other-${at}`, body })),
  queues.query('queues', '1,000 of 10,000 queues', PAGE),
  replay('kvorum-queue', 5_000),
];

const LONG = defineWorkflow('long', { signals: { go: {} } });
const run = (copy: number): object => ({ queue: 'long', customId: `run-${copy}` });
const byNumber = async (copy: number, client: Client): Promise<object> => {
  const { messages } = await queues.ask<{ messages: Receipt[] }>(client, 'messages', { queue: 'long' });
  return { queue: 'long', id: messages.at(copy - COPIES)?.id };
};

export const WORKFLOW_CASES: readonly TurnCase[] = [
  {
    ...task('runs make 19,000 calls each', async (client) => {
      let finished = 0;
      const worker = client.workflow(LONG).work(
        async (_, handle) => {
          for (let round = 0; round < 38; round++)
            await Promise.all(list(500, (at) => handle.step(`step-${round}-${at}`, () => at)));
          await handle.step('last', () => {
            finished++;
          });
          await handle.sleep('rest', DAY_MS);
        },
        { concurrency: COPIES, signals: false },
      );
      await repeat(COPIES, (copy) => client.workflow(LONG).start({}, { id: `run-${copy}` }));
      await untilSettled(client);
      await worker.close();
      if (finished < COPIES) throw new Error(`only ${finished} runs made all their calls`);
    }),
    drives: ['kvorum-queue command turn'],
  },
  queues.query('run', '19,000 calls', run),
  queues.query('outcome', '19,000 calls', run),
  queues.query('turns', '19,000 calls', async (copy, client) => ({
    ...(await byNumber(copy, client)),
    from: 0,
  })),
  queues.query('calls', '19,000 calls', async (copy, client) => ({
    ...(await byNumber(copy, client)),
    from: 0,
  })),
  queues.command('signal', '19,000 calls', (copy) => ({
    ...run(copy),
    name: 'go',
    value: Uint8Array.of(0x80),
  })),
  queues.command('cancel', '19,000 calls', run),
  queues.command('remove', '19,000 calls', byNumber),
  queues.command('forget', '19,000 calls', run),
];
