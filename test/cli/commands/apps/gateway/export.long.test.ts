import { existsSync } from 'node:fs';
import { readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { setUp } from '../../../../client/fixture.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { run, start } from '../../../run-cli.ts';

const EXPORT = ['gateway', 'export', 'nginx'];

test('the export prints the services, and writes its file only after a change', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const register = (service: string, id: string, address: string): Promise<unknown> =>
    client.registry.registerOnce({ service, id, address, port: 80 });
  await register('api', 'one', 'localhost');
  await register('api', 'two', 'fe80::1%eth0');
  await register('search', 'one', '::1');
  const { stdout } = await run(EXPORT, { endpoints });
  expect(stdout).toContain('\nupstream kvorum-api {\n');
  const json = JSON.parse((await run([...EXPORT, '--service', 'api', '--json'], { endpoints })).stdout);
  expect(json.services).toEqual([
    {
      service: 'api',
      servers: [{ address: '127.0.0.1', port: 80, weight: 1 }],
      unknownHosts: ['fe80::1%eth0'],
    },
  ]);

  const file = join(temporaryDirectory(), 'kvorum.conf');
  const write = [...EXPORT, '--out', file];
  const written = { status: 0, stdout: '', stderr: `${file}: instances 2, services 2\n` };
  expect(await run(write, { endpoints })).toEqual(written);
  expect(await readFile(file, 'utf8')).toBe(stdout);
  const { ino } = await stat(file);
  expect((await run(write, { endpoints })).stderr).toBe(`${file} is up to date\n`);
  expect((await stat(file)).ino).toBe(ino);

  // nginx would reject a configuration that names a service without an upstream.
  await client.registry.deregister('api', 'one');
  expect((await run(write, { endpoints })).stderr).toBe(`${file}: instances 1, services 2\n`);
  expect((await run([...write, '--service', 'search'], { endpoints })).stderr).toBe(
    `${file}: instances 1, services 1\n`,
  );

  await writeFile(file, 'server {}\n');
  const refused = await run(write, { endpoints });
  expect([refused.status, refused.stderr]).toEqual([2, expect.stringContaining('add --force')]);
  expect(await readFile(file, 'utf8')).toBe('server {}\n');
  expect(await run([...write, '--force'], { endpoints })).toMatchObject({ status: 0 });
});

test('reloads run one at a time, and the last one uses the latest instances', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const directory = temporaryDirectory();
  const [file, log] = [join(directory, 'kvorum.conf'), join(directory, 'log')];
  const reload = `echo begin >>${log}; sleep 0.2; grep -c max_fails ${file} >>${log}; echo end >>${log}`;
  const exporter = start([...EXPORT, '--out', file, '--follow', '--reload', reload], { endpoints });
  await until('the first reload', () => exporter.stderr().includes('reloaded'));
  for (let port = 1; port <= 60; port++)
    await client.registry.registerOnce({ service: 'api', id: `i${port}`, address: '10.0.0.1', port });
  await until('the last reload', () => exporter.stderr().includes('instances 60, services 1; reloaded'));
  exporter.process.kill('SIGTERM');
  expect(await exporter.ended).toMatchObject({ status: 0, stdout: '' });
  const lines = (await readFile(log, 'utf8')).trim();
  expect(lines).toMatch(/^(begin\n\d+\nend\n?)+$/);
  expect(lines).toMatch(/begin\n60\nend$/);
  expect(lines.split('end').length).toBeLessThan(20);
});

test('a failed reload is reported with its output, and retried until it succeeds', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const directory = temporaryDirectory();
  const file = join(directory, 'kvorum.conf');
  const reload = `cd ${directory}; test -e well || { echo port 80 is taken >&2; exit 7; }`;
  const args = [...EXPORT, '--out', file, '--reload', reload];
  for (let time = 1; time <= 2; time++) {
    const { status, stderr } = await run(args, { endpoints });
    expect(status).toBe(5);
    expect(stderr).toContain('the reload command exited with status 7:\nport 80 is taken (RELOAD_FAILED)');
  }
  const exporter = start([...args, '--follow', '--json'], { endpoints });
  await until('the failure', () => exporter.stderr().includes('"code":"RELOAD_FAILED"'));
  await writeFile(join(directory, 'well'), '');
  await client.registry.registerOnce({ service: 'api', id: 'one', address: '10.0.0.1', port: 80 });
  await until('the reload', () => exporter.stdout().includes('"isReloaded":true'));
  exporter.process.kill('SIGINT');
  expect(await exporter.ended).toMatchObject({ status: 0 });
  expect((await run(args, { endpoints })).stderr).toBe(`${file} is up to date\n`);
});

test('a reload that hangs or leaves a process behind does not block the export', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const directory = temporaryDirectory();
  const [file, id] = [join(directory, 'kvorum.conf'), join(directory, 'id')];
  await client.registry.registerOnce({ service: 'api', id: 'one', address: '10.0.0.1', port: 80 });
  const stopSleep = async (): Promise<void> => void process.kill(Number(await readFile(id, 'utf8')));
  const daemon = `sleep 1000 & echo $! >${id}; echo started`;
  const once = await run([...EXPORT, '--out', file, '--reload', daemon], { endpoints });
  expect(once).toMatchObject({ status: 0, stderr: expect.stringContaining('; reloaded') });
  await stopSleep();

  await client.registry.registerOnce({ service: 'api', id: 'two', address: '10.0.0.2', port: 80 });
  const hanging = [
    '--out',
    file,
    '--follow',
    '--reload',
    `echo $$ >${id}.new; mv ${id}.new ${id}; exec sleep 1000`,
  ];
  await rm(id);
  const exporter = start([...EXPORT, ...hanging], { endpoints });
  await until('the reload', () => existsSync(id));
  exporter.process.kill('SIGTERM');
  expect(await exporter.ended).toMatchObject({ status: 0, stderr: '' });
  await stopSleep();
  // The file was written, but no reload has completed yet.
  const again = await run([...EXPORT, '--out', file, '--reload', 'true'], { endpoints });
  expect(again.stderr).toContain('instances 2, services 1; reloaded');
});

test('the file stays unchanged while the store is unavailable, and is updated afterwards', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const file = join(temporaryDirectory(), 'kvorum.conf');
  await client.registry.registerOnce({ service: 'api', id: 'one', address: '10.0.0.1', port: 80 });
  const exporter = start([...EXPORT, '--out', file, '--follow', '--timeout', '5s'], { endpoints });
  await until('the file', () => exporter.stderr().includes('instances 1,'));
  const before = await readFile(file, 'utf8');
  await cluster.node(1).stop();
  await until('the news', () => exporter.stderr().includes('the store is not responding'));
  expect(await readFile(file, 'utf8')).toBe(before);
  await cluster.node(1).restart();
  await client.registry.registerOnce({ service: 'api', id: 'two', address: '10.0.0.2', port: 80 });
  await until('the second instance', () => exporter.stderr().includes('instances 2,'));
  await until('the good news', () => exporter.stderr().includes('the store is responding again'));
});

test('invalid flags and files are rejected with a clear error', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  expect(await run([...EXPORT, '--follow'], { endpoints })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('--follow needs a file: add --out (BAD_USAGE)'),
  });
  const directory = temporaryDirectory();
  expect(await run([...EXPORT, '--out', directory], { endpoints })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(`${directory} is not a regular file (CONFIG_INVALID)`),
  });
  expect(await run(['gateway', 'export', 'apache'], { endpoints })).toMatchObject({ status: 2 });
  const missing = join(directory, 'none', 'kvorum.conf');
  expect(await run([...EXPORT, '--out', missing], { endpoints })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(
      `${missing} cannot be written: its directory does not exist (CONFIG_INVALID)`,
    ),
  });
});
