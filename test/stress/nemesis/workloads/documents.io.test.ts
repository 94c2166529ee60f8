import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../../src/client/client.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { checkDocuments } from '../checks/documents.ts';
import { Recorder } from '../history.ts';
import { documentsWorkload, RECORDED } from './documents.ts';
import { startWorkloads } from './workload.ts';

async function problemsOf(options: Parameters<typeof documentsWorkload>[1]): Promise<readonly string[]> {
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  const recorder = new Recorder(join(temporaryDirectory(), 'history'));
  const failures: unknown[] = [];
  const load = { endpoints: () => [cluster.address(1)], recorder, seed: 1, rate: 10_000 };
  const started = startWorkloads([documentsWorkload(3, options)], {
    ...load,
    onFailure: (error) => failures.push(error),
  });
  await until('200 calls', () => recorder.operations.filter(({ outcome }) => outcome === 'ok').length >= 200);
  await started.stop();
  await recorder.close();
  expect(failures).toEqual([]);
  await using client = connect(cluster.address(1), { timeoutMs: 60_000 });
  const keys = new Map<string, { text: string; version: number; modRevision: number }>();
  for await (const entry of client.kv.scan({ prefix: RECORDED }))
    keys.set(entry.key, { text: entry.text(), version: entry.version, modRevision: entry.modRevision });
  const final = { keys, products: [], orders: [], instances: [] };
  return checkDocuments({ operations: recorder.operations, ownKeys: [], final, watches: [] });
}

test('transactions that read their pages through `tx` pass the check', async () => {
  expect(await problemsOf({})).toEqual([]);
});

test('transactions that read their pages outside fail the check', async () => {
  expect(await problemsOf({ readsOutside: true })).toContainEqual(
    expect.stringContaining('but at its commit team'),
  );
});
