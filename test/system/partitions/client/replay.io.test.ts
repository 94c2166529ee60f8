import { expect, test } from 'vitest';
import { mutantEnvironment } from '../../../stress/mutants/mutant.ts';
import { checkClient } from './check-client.ts';

test('a case has the same trace in two processes, whatever ran before it', async () => {
  const request = { nodes: 3, seed: Number(process.env['SEED']), cases: 3, shrinks: false };
  const { traces, failure } = await checkClient(request);
  expect(failure).toBeUndefined();
  expect(new Set(traces).size).toBe(3);
  expect((await checkClient({ ...request, replay: '2' })).traces).toEqual([traces[2]]);
});

test('a planted bug of the client is found, shrunk and replayed', async () => {
  const planted = mutantEnvironment('resumed-watch-starts-anew');
  const request = { nodes: 3, seed: 1, cases: 50 };

  const { failure = '' } = await checkClient(request, planted);
  const [summary, ...found] = failure.split('\n');
  expect(summary).toMatch(/shrunk [1-9]\d* times/);
  expect(failure.match(/ ms {2}leader /g)?.length).toBeLessThanOrEqual(5);

  const replay = /^Replay: SEED=1 REPLAY=(\S+) /m.exec(failure)?.[1];
  const replayed = await checkClient({ ...request, replay }, planted);
  expect(replayed.traces).toHaveLength(1);
  expect(replayed.failure?.split('\n').slice(1)).toEqual(found);
  expect((await checkClient({ ...request, replay })).failure).toBeUndefined();
});
