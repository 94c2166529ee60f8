import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { setUp } from '../../../client/fixture.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { runAtTerminal } from '../../at-terminal.ts';
import { run, start } from '../../run-cli.ts';

test('an agent waits until its cluster starts, and no second agent can use its directory', async () => {
  await using cluster = await InProcessCluster.create(1);
  const directory = temporaryDirectory();
  const agent = start(['consul', '--http', '127.0.0.1:0', '--dir', directory], {
    endpoints: [cluster.address(1)],
  });
  await until('its message', () => agent.stderr().includes('is waiting for the store'));
  await cluster.startNode(1);
  await until('its address', () => agent.stdout().includes('answers on http://127.0.0.1:'));

  const other = run(['consul', '--http', '127.0.0.1:0', '--dir', directory], {
    endpoints: [cluster.address(1)],
  });
  expect((await other).stderr).toContain(`${directory} is used by process ${agent.process.pid}`);
  agent.process.kill('SIGTERM');
  expect(await agent.ended).toMatchObject({ status: 0 });
});

test('an import from Consul lists the values that it would replace, and asks for confirmation', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const directory = temporaryDirectory();
  const file = join(directory, 'keys.json');
  const exported = ['a', 'b', 'c'].map((key) => ({ key, flags: 0, value: btoa(`${key} of Consul`) }));
  writeFileSync(file, JSON.stringify(exported));
  await client.kv.put('a', 'newer');
  await client.kv.put('b', 'b of Consul');
  for (const input of ['no\n', '']) {
    const result = await runAtTerminal(['consul', 'import', file], input, { endpoints });
    expect(result.stderr).toMatch(/a: newer becomes a of Consul\n.*Overwrite this value\?/);
    expect(result.status).toBe(1);
  }
  const kept = await run(['consul', 'import', file, '--keep', '--json'], { endpoints });
  expect(JSON.parse(kept.stdout)).toEqual({ keys: 1, kept: 2, replaced: 0, services: 0 });
  expect((await client.kv.get('a'))?.text()).toBe('newer');
  expect(await run(['consul', 'import', file], { endpoints })).toMatchObject({
    status: 0,
    stderr: '3 keys and 0 services imported, 1 had a different value\n',
  });
  expect((await client.kv.get('a'))?.text()).toBe('a of Consul');
  expect(await runAtTerminal(['consul', 'import', file], '', { endpoints })).toMatchObject({ status: 0 });
  writeFileSync(file, JSON.stringify([{ ...exported[0], flags: 42 }]));
  const preview = await run(['consul', 'import', file, '--dry-run'], { endpoints });
  expect(preview.stdout).toContain('a: the flags 0 become 42');
});

test('an import of many keys from Consul stores each value, and counts a repeated key in the order of the file', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const file = join(temporaryDirectory(), 'keys.json');
  const values = Array.from({ length: 250 }, (_, at) => `${at}`.repeat(at % 50 === 0 ? 100_000 : 1));
  const exported = values.map((value, at) => ({ key: `k/${1000 + at}`, flags: at % 2, value: btoa(value) }));
  const repeated = ['first', 'last'].map((value) => ({ key: 'twice', flags: 0, value: btoa(value) }));
  writeFileSync(file, JSON.stringify([...repeated, ...exported]));
  const importFile = async (...flags: string[]) =>
    JSON.parse((await run(['consul', 'import', file, '--json', ...flags], { endpoints })).stdout);

  expect(await importFile('--keep')).toEqual({ keys: 251, kept: 1, replaced: 0, services: 0 });
  expect((await client.kv.get('twice'))?.text()).toBe('first');
  const stored = [];
  for await (const entry of client.kv.scan({ prefix: 'k/' })) stored.push(entry.text());
  expect(stored).toEqual(values);
  expect(await importFile()).toEqual({ keys: 252, kept: 0, replaced: 1, services: 0 });
  expect((await client.kv.get('twice'))?.text()).toBe('last');
});
