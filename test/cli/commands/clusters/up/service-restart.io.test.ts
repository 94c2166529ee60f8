import { appendFileSync, chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findFreeBlock } from '../../../../../cluster/ports.ts';
import { requestKey } from '../../../../../cluster/restart/restart-messages.ts';
import { connect } from '../../../../../src/client/client.ts';
import { freePorts } from '../../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { clusterPort } from '../../../../support/worker-ports.ts';
import { run, start } from '../../../run-cli.ts';

const SERVER = `require('node:http').createServer((_, response) => response.end()).listen(process.env.PORT, '127.0.0.1');`;
const COMMAND = `"${process.execPath}" server.cjs`;

/** Starts a host with one node and the service `search`, which has these fields too, and runs a shell script. */
async function startHost(fields: string, count: number, script = `exec ${COMMAND}`) {
  const cwd = temporaryDirectory();
  const endpoints = (await freePorts(1)).map((port) => `127.0.0.1:${port}`);
  const port = await findFreeBlock(clusterPort(), 3);
  const release = (code: string): void => writeFileSync(join(cwd, 'server.cjs'), code);
  release(SERVER);
  writeFileSync(join(cwd, 'start'), `#!/bin/sh\ncd "${cwd}"\n${script}\n`, { mode: 0o755 });
  const service = `{ command: ${cwd}/start, port: ${port}, notice: 0s, ${fields} }`;
  const file = `cluster-id: test\nhosts: [${endpoints[0]}]\nnode: { election-ms: 300 }\nservices: { search: ${service} }`;
  writeFileSync(join(cwd, 'kvorum.yaml'), file);
  const host = start(['up', '--host', '127.0.0.1'], { cwd });
  const client = connect(endpoints, { timeoutMs: 60_000, onConnection: () => undefined });
  onTestFinished(async () => {
    await client.close();
    host.process.kill('SIGTERM');
    expect(await host.ended).toMatchObject({ status: 0 });
  });
  const ids = async () => (await client.registry.lookup('search', { passingOnly: true })).map(({ id }) => id);
  await until('the instances', async () => (await ids()).length === count);
  const restart = (...words: string[]) =>
    run(
      ['service', 'restart', ...(words.includes('--min-healthy') ? [] : ['--min-healthy', '0s']), ...words],
      { endpoints },
    );
  return { client, cwd, host, ids, release, restart };
}

test('the instances of one host are replaced one at a time, until one fails', async () => {
  const { client, ids, release, restart } = await startHost('instances: 2', 2);
  const before = await ids();
  const events = client.registry.watch({
    service: 'search',
    fromRevision: (await client.kv.put('a', '')).revision,
  });
  const good = await restart('search', '--json');
  expect(JSON.parse(good.stdout)).toMatchObject({
    restarted: [{ instances: 2, check: 'port' }],
    skipped: [],
  });
  expect(good.stderr).toContain('only the port was checked');
  const kinds: string[] = [];
  for await (const { kind } of events) if (kind.endsWith('register') && kinds.push(kind) === 4) break;
  expect(kinds).toEqual(['deregister', 'register', 'deregister', 'register']);
  const after = await ids();
  expect(new Set([...before, ...after]).size).toBe(4);

  release('console.log("\\x1b[2Jwaiting"); setInterval(() => {}, 1000);');
  const bad = await restart('search', '--wait', '3s');
  expect(bad).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/not healthy after .*INSTANCE_UNHEALTHY/),
  });
  expect(bad.stderr).not.toContain('\x1b');
  expect(after).toEqual(expect.arrayContaining([...(await ids())]));
  expect(await ids()).toHaveLength(1);
});

test('a request runs once and alone, and a crash after the first health check fails it', async () => {
  const script = `while [ -s blocked ]; do sleep 0.1; done; exec ${COMMAND}`;
  const { client, cwd, host, release, restart } = await startHost('address: 127.0.0.1', 1, script);
  // The first restart must not end before the second command has started.
  writeFileSync(join(cwd, 'blocked'), 'yes');
  const key = requestKey('search');
  const requests = client.watch({ key, fromRevision: (await client.kv.put('a', '')).revision });
  const first = restart('search');
  let request = '';
  for await (const { entry } of requests) if ((request = entry?.text() ?? '').includes('nonce')) break;
  expect(await restart('search')).toMatchObject({ status: 6 });
  writeFileSync(join(cwd, 'blocked'), '');
  expect(await first).toMatchObject({ status: 0 });
  // The same request again, as after a restore. The host handles it before the next command's.
  const lease = await client.leases.grant({ ttlMs: 60_000 });
  await client.kv.put(key, request, { lease });
  await client.kv.delete(key);

  release(`${SERVER} setTimeout(() => { console.error('too late'); process.exit(7); }, 3000);`);
  const bad = await restart('search', '--min-healthy', '20s');
  expect(bad).toMatchObject({ status: 1, stderr: expect.stringMatching(/exited with status 7.*too late/s) });
  expect(host.stderr().match(/restarts an instance on request/g)).toHaveLength(2);
  await lease.revoke();
  expect(await restart('other', '--timeout', '1s')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('no host'),
  });
  expect(await client.kv.count({ prefix: 'kvorum/restart' })).toBe(0);
});

test('a host that does not respond prevents the restart, unless it is skipped', async () => {
  const { restart } = await startHost('on: [127.0.0.1, 127.0.0.2]', 1);
  const refused = await restart('search', '--timeout', '3s');
  expect(refused).toMatchObject({ status: 3, stderr: expect.stringContaining('no response from 127.0.0.2') });
  const skipped = await restart('search', '--timeout', '3s', '--skip-unreachable', '--json');
  expect(JSON.parse(skipped.stdout)).toMatchObject({ restarted: [{ instances: 1 }], skipped: ['127.0.0.2'] });
});

test('a restart works after a reload that has replaced every process', async () => {
  const { cwd, host, ids, restart } = await startHost('address: 127.0.0.1', 1);
  const [before] = await ids();
  appendFileSync(join(cwd, 'kvorum.yaml'), '\nenvironment: { SECRET: rotated }\n');
  host.process.kill('SIGHUP');
  await until('the reload', async () => (await ids()).some((id) => id !== before));
  expect(await restart('search', '--timeout', '20s')).toMatchObject({ status: 0 });
});

test.each(['address: 127.0.0.1', 'instances: 1'])(
  'with `%s`, a restart sends SIGTERM to the server that a script has started',
  async (fields) => {
    const onSignal = `process.on('SIGTERM', () => { fs.writeFileSync('signal', 'SIGTERM'); process.exit(); });`;
    const script = `"${process.execPath}" --eval "${onSignal} require('./server.cjs')"; echo ended`;
    const { cwd, restart } = await startHost(fields, 1, script);
    expect(await restart('search')).toMatchObject({ status: 0 });
    expect(readFileSync(join(cwd, 'signal'), 'utf8')).toBe('SIGTERM');
  },
);

test('the server of a script stops if the script or its `run` is killed', async () => {
  const script = `echo $$ $PPID >pids; ${COMMAND}; echo ended`;
  const { cwd, host, ids } = await startHost('address: 127.0.0.1', 1, script);
  for (const at of [0, 1]) {
    const before = await ids();
    process.kill(Number(readFileSync(join(cwd, 'pids'), 'utf8').split(' ')[at]), 'SIGKILL');
    await until('a new instance', async () => (await ids()).some((id) => !before.includes(id)));
  }
  expect(host.stderr()).not.toContain('already using port');
});

test('a second restart with a command that cannot be run stops no healthy instance', async () => {
  const { cwd, ids, restart } = await startHost('instances: 2', 2);
  chmodSync(join(cwd, 'start'), 0o644);
  for (const attempt of [1, 2]) {
    expect(await restart('search')).toMatchObject({ status: 1 });
    expect(await ids(), `attempt ${attempt}`).toHaveLength(1);
  }
});

test('a replaced instance that exits while the next one starts leaves the third alone', async () => {
  const { ids, release, restart } = await startHost('instances: 3', 3);
  const before = await ids();
  // The second instance of this release kills the first.
  release(`const fs = require('node:fs');
    fs.appendFileSync('pids', process.pid + ' ');
    const pids = fs.readFileSync('pids', 'utf8').trim().split(' ');
    if (pids.length === 2) process.kill(Number(pids[0]), 'SIGKILL');
    ${SERVER}`);
  expect(await restart('search')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('SIGKILL after it had passed'),
  });
  expect((await ids()).filter((id) => before.includes(id))).toHaveLength(1);
});
