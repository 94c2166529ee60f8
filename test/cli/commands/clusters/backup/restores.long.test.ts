import { expect, test } from 'vitest';
import { runRestores } from '../../../../stress/restores/run-restores.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { clusterPort } from '../../../../support/worker-ports.ts';

test('restores to random revisions equal a model, after the leader and the backup process were killed', async () => {
  const { restored, problems } = await runRestores({
    path: temporaryDirectory(),
    firstPort: clusterPort(),
    kills: 1,
    restores: 3,
    breaksLocks: true,
    seed: Number(process.env['SEED']),
    say: () => undefined,
  });
  expect(problems).toEqual([]);
  expect(restored).toHaveLength(3);
});
