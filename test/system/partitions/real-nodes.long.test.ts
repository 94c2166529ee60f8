import { expect, test } from 'vitest';
import { checkRealNodes } from './check-real-nodes.ts';

test('the client keeps its guarantees on real nodes', async ({ annotate }) => {
  const { cases, calls, schedule, failure } = await checkRealNodes(Number(process.env['SEED']));
  if (failure !== undefined) throw new Error([failure, 'Schedule:', ...schedule].join('\n'));
  expect(calls).toBeGreaterThan(schedule.length);
  await annotate([`${cases} cases, ${calls} calls`, ...schedule].join('\n          '));
});
