import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { run } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from './process-cluster.ts';

const LIBRARY = new URL('../../../dist/package/index.js', import.meta.url);

/** Returns a module whose command takes 100 ms on each node for which the directory has a file `slow-PID`. */
function moduleIn(directory: string): string {
  const file = join(directory, 'work.mjs');
  writeFileSync(
    file,
    `import { existsSync } from 'node:fs';
     import { command, defineMachine } from ${JSON.stringify(LIBRARY.href)};
     const apply = () => {
       if (existsSync(${JSON.stringify(join(directory, 'slow-'))} + process.pid))
         Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
       return { result: null };
     };
     export const work = defineMachine({ name: 'work', commands: { step: command({ fields: {}, apply }) }, queries: {} });`,
  );
  return file;
}

test('every view shows a follower that has not applied its log, and it takes over only afterwards', async () => {
  const directory = temporaryDirectory();
  await using cluster = await ProcessCluster.start(3, ['--machine', moduleIn(directory)]);
  await using client = connect(cluster.endpoints, { timeoutMs: 60_000 });
  const work = client.machine('work');
  await work.command({ kind: 'step' });
  const id = ((await cluster.leader()) % 3) + 1;
  const endpoint = cluster.endpoints[id - 1]!;
  const readiness = async (): Promise<number> => (await fetch(`http://${endpoint}/ready`)).status;
  await until('readiness', async () => (await readiness()) === 200);
  const slow = join(directory, `slow-${(await client.status(endpoint)).pid}`);
  writeFileSync(slow, '');
  await Promise.all(Array.from({ length: 2_000 }, () => work.command({ kind: 'step' })));
  await client.leader.prefer([id], { afterMs: 1_000 });

  await until('the end of readiness', async () => (await readiness()) === 503);
  const { progress } = (await client.members.list()).members[id - 1]!;
  expect(progress).toMatchObject({ caughtUp: false, state: 'replicate' });
  expect(progress!.entriesBehind).toBeGreaterThan(1_000);
  await expect(client.leader.transfer(id)).rejects.toMatchObject({
    code: 'TRANSFER_FAILED',
    message: expect.stringContaining(`node ${id} has not caught up`),
  });
  const endpoints = ['--endpoints', cluster.endpoints.join(','), '--timeout', '60s'];
  expect((await run(['status', ...endpoints])).stderr).toContain(`node ${id}: it is catching up`);
  expect((await run(['member', 'list', ...endpoints])).stdout).toContain('catching up');
  expect((await run(['upgrade', 'check', ...endpoints])).stdout).toContain(`node ${id} is catching up`);
  expect(await cluster.leader()).not.toBe(id);

  rmSync(slow);
  await cluster.statusWhere(id, 'leads', ({ role }) => role === 'leader');
  await until('readiness', async () => (await readiness()) === 200);
});
