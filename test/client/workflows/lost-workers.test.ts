import { expect, onTestFinished, test } from 'vitest';
import { QUEUES } from '../../../src/core/machine/features/queue/queue-requests.ts';
import { MemoryChannel } from '../../../src/testing/memory/memory-channel.ts';

test('a compensation that makes progress survives any number of lost workers', async () => {
  const channel = new MemoryChannel({ time: 'virtual' });
  onTestFinished(() => channel.close());
  const send = (body: object): Promise<any> =>
    channel.command(
      QUEUES,
      () => ({ queue: 'q', ...body }),
      {},
      ({ result }) => result,
    );
  const receive = async () => {
    channel.cluster.advance(60_000);
    const { messages } = await send({ kind: 'receive', max: 1, finishMs: 1_000, workflow: { version: 1 } });
    expect(messages).toHaveLength(1);
    const [{ receipt, run }] = messages;
    return (update: object) => send({ kind: 'turn', id, receipt, epoch: run.epoch, ...update });
  };
  const { id } = await send({ kind: 'send', body: new Uint8Array(), workflow: { seed: 's' } });
  const calls = [4, 3, 2, 1, 0];
  const made = calls.map((call) => ({ kind: 'step', name: `s${call}`, hasUndo: true }));
  let turn = await receive();
  await turn({ made, turn: { version: 1 }, begins: true });
  for (const call of calls) await turn({ report: { call } });
  await turn({ giveUp: 'no' });
  for (const call of calls) {
    turn = await receive();
    expect(await turn({ undo: call })).toMatchObject({ begun: [{ call, isUndo: true }] });
    await turn({ report: { call } });
  }
});
