import { expect, test } from 'vitest';
import { accounts, writeMigrationFile } from '../../cli/commands/apps/migration-file.ts';
import { start } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from './process-cluster.ts';

const DOCUMENTS = 100_000;
const KILLS = 5;

test('two migration runners, killed five times, change each of 100,000 documents once', async () => {
  await using cluster = await ProcessCluster.start(3);
  const { endpoints } = cluster;
  const client = clientOf(endpoints);
  const collection = client.collection(accounts);
  await collection.insertMany(Array.from({ length: DOCUMENTS }, (_, id) => ({ id, cents: id + 1 })));
  const file = writeMigrationFile();
  const startRunners = () =>
    [1, 2].map(() => start(['migrate', file, '--json', '--timeout', '1m'], { endpoints }));

  for (let kill = 1; kill <= KILLS; kill++) {
    const runners = startRunners();
    const id = 15_000 * kill;
    await until(
      { what: `the change of account ${id}`, timeoutMs: 120_000 },
      async () => (await collection.get(id))?.cents !== id + 1,
    );
    for (const { process } of runners) process.kill('SIGKILL');
    for (const { ended } of runners) expect(await ended).toEqual({ status: null, stdout: '', stderr: '' });
  }
  for (const { ended } of startRunners()) {
    const { status, stdout, stderr } = await ended;
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(JSON.parse(stdout)).toMatchObject({ migrations: [{ changed: DOCUMENTS, refused: 0 }] });
  }

  let changedOnce = 0;
  for await (const { id, cents } of collection.scan()) if (cents === 100 * (id + 1)) changedOnce++;
  expect(changedOnce).toBe(DOCUMENTS);
});
