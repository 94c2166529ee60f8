/** An upgrade from the last release as an operator makes it, with second thoughts before the switch. */

import { expect, onTestFinished, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { connect } from '../../../src/client/client.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import type { WorkflowRun } from '../../../src/client/workflows/workflow-run.ts';
import { rangeKv } from '../../../src/core/machine/store/keys/kv-records.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import { replayToPoint } from '../../../src/operations/backup/log/replay-to-point.ts';
import { startNode } from '../../cli/run-cli.ts';
import { readingOf } from '../../operations/backup/scheduler-fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { BurstLoad } from '../processes/burst-load.ts';
import { launch } from '../processes/command.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { ReleasedProgram } from './released-program.ts';
import { RELEASES } from './releases.ts';
import { change, moreBatches, reach, transferTo } from './upgrade-steps.ts';

const order = defineWorkflow('order', { signals: { packed: true } });

async function handler(_: unknown, run: WorkflowRun<NonNullable<typeof order.types>>): Promise<void> {
  await run.step('charge', ({ tx }) => tx.put(`order/${run.id}/charged`, ''));
  await run.waitFor('packed');
  await run.step('ship', ({ tx }) => tx.put(`order/${run.id}/shipped`, ''));
}

const OLD_WORKER = `const { connect, defineWorkflow } = await import(process.argv[1]);
  connect().workflow(defineWorkflow('order', { signals: { packed: true } })).work(${String(handler)});`;

/** Writes with one client, and reads under the leader's lease with another. Returns the revisions that a read has missed. */
async function findStaleLeaseReads(endpoints: readonly string[], signal: AbortSignal): Promise<number[]> {
  await using writer = connect(endpoints, { timeoutMs: 60_000 });
  await using reader = connect(endpoints, { timeoutMs: 60_000 });
  const missed: number[] = [];
  while (!signal.aborted) {
    const { revision } = await writer.kv.put('leased', '');
    if ((await reader.kv.get('leased', { consistency: 'lease' }))?.modRevision !== revision)
      missed.push(revision);
  }
  return missed;
}

test('an upgrade, a rollback and another upgrade lose no write, no open run and no moment of the backup', async () => {
  const { commit, protocol } = RELEASES.at(-1)!;
  const last = await builtCommit(commit);
  await using cluster = await ProcessCluster.create(3);
  const [{ local, endpoints }, directory] = [cluster, temporaryDirectory()];
  local.program = last.program;
  await local.start();
  await reach(cluster, protocol);
  await using client = connect(endpoints, { timeoutMs: 60_000 });
  const range = async () => (await new BackupsClient(client).list()).logRanges?.at(-1);
  const shipper = launch(
    ['backup', 'run', '--continuous', '--to', directory, '--endpoints', endpoints.join(',')],
    last.program,
  );
  onTestFinished(() => void shipper.kill('SIGKILL'));
  await until('the full backup', async () => (await range())?.from);
  startNode(['--input-type=module', '--eval', OLD_WORKER, last.library], { endpoints });
  using program = new ReleasedProgram(last.library, endpoints);
  const [bursts, runs] = [new BurstLoad(client), client.workflow(order)];
  const open: number[] = [];
  const moments: { readonly revision: number; readonly keys: readonly unknown[] }[] = [];
  const noteMoment = async (): Promise<void> => {
    const { revision, entries } = await client.kv.range({ from: 'a', to: 'z' }, { limit: 10_000 });
    moments.push({ revision, keys: entries.map(({ key, modRevision }) => [key, modRevision]) });
  };
  const restart = async (ids: readonly number[], executable: string | undefined): Promise<void> => {
    for (const id of ids) {
      open.push(await runs.start({}));
      await until('the first step', () => client.kv.get(`order/${open.at(-1)}/charged`));
      await change(cluster, id, executable);
      await transferTo(cluster, client, id);
      await moreBatches(bursts);
      await noteMoment();
    }
  };
  const reading = new AbortController();
  const staleReads = findStaleLeaseReads(endpoints, reading.signal);
  try {
    await restart([1, 2], undefined);
    await restart([2, 1], last.program);
    await reach(cluster, protocol);
    runs.work(handler, { signals: false });
    await restart([1, 2, 3], undefined);
    await reach(cluster, PROTOCOL_VERSION);
    await Promise.all(open.map((id) => runs.signal(id, 'packed').then(() => runs.result(id))));
  } finally {
    reading.abort();
    await bursts.stop();
  }
  expect(await staleReads).toEqual([]);
  expect([...bursts.failures, ...(await program.stop()).failures]).toEqual([]);
  const { entries } = await client.kv.range({ prefix: 'order/' });
  expect(entries.map(({ version }) => version)).toEqual(open.flatMap(() => [1, 1]));
  await noteMoment();
  await until('the shipping', async () => ((await range())?.to?.revision ?? 0) >= moments.at(-1)!.revision);
  for (const { revision, keys } of moments) {
    const point = { target: { revision, wallMs: Infinity }, isLatest: false, modules: [] };
    const { replay } = await replayToPoint(directory, point, readingOf());
    expect(
      Array.from(rangeKv(replay.records.space('kv'), 'a', 'z', {}), ([key, { modRevision }]) => [
        key,
        modRevision,
      ]),
    ).toEqual(keys);
  }
});
