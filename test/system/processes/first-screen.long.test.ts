import { expect, onTestFinished, test } from 'vitest';
import { TERMINAL } from '../../cli/at-terminal.ts';
import { PROGRAM, runAsProcess, startNode } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { clusterPort } from '../../support/worker-ports.ts';

/** The table of processes has a heading, three nodes, two shops and a gateway. */
const TABLE_LINES = 7;

test('the first steps stay on a screen of 80 by 24, and commands know the agent and a stored partition', async () => {
  const cwd = temporaryDirectory();
  const cli = (line: string) => runAsProcess(line.split(' '), { cwd });
  onTestFinished(async () => {
    await cli('cluster stop');
  });
  const port = clusterPort();
  const started = startNode(
    ['--import', TERMINAL, PROGRAM, 'cluster', 'start', '--shop', '--port', String(port)],
    { cwd },
  );
  await until('the table', () => started.stdout().includes('gateway'));
  const lines = started
    .stderr()
    .split('\n')
    .flatMap((line) => line.match(/.{1,80}/g) ?? ['']);
  const screen = lines.slice(TABLE_LINES - 24).join('\n');
  expect(screen).toMatch(/kvorum put [^]*kvorum get [^]*kvorum watch [^]*\/_kvorum\/[^]*password \w{20}/);
  const shop = /shop is ready at (http:[^ ]+\d)/.exec(started.stderr())![1]!;
  const dashboard = /http:\S+\/_kvorum\//.exec(screen)![0];
  expect([(await fetch(dashboard)).status, (await fetch(`${shop}/_kvorum/`)).status]).toEqual([200, 404]);
  expect((await fetch(shop)).url).toBe(`${shop}/docs`);
  expect(await cli(`service add db 127.0.0.1:${port} --check tcp://127.0.0.1:${port}`)).toMatchObject({
    status: 0,
  });

  const named = 'partitioned into 1/2,3; `npx kvorum cluster heal`';
  await cli('cluster partition 1/2,3');
  await cli('cluster stop');
  await started.ended;
  const { stderr } = await cli('cluster start --detach --no-consul');
  expect(stderr).toContain(named);
  expect(stderr).toContain('leads nodes 2, 3');
  for (const line of ['status', 'get hello --from n1 --timeout 5s'])
    expect((await cli(line)).stderr).toContain(named);
});
