/** Releases on three hosts with TLS and RBAC, under load. */

import { mkdirSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { readText } from '../../../cluster/json-file.ts';
import { connect } from '../../../src/client/client.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { createAuthority } from '../../../src/lib/x509/issue-certificate.ts';
import { run, start, PROGRAM } from '../../cli/run-cli.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const CRASHING = 'throw new Error("a bad release");';
const server = (version: string): string => `
  import { createServer } from 'node:http';
  const server = createServer((_, response) => setTimeout(() => response.end('${version} ' + process.pid), 20));
  server.listen(Number(process.env.PORT), '127.0.0.1');
  process.on('SIGTERM', () => server.close());`;

const entry = (name: string): string => pathToFileURL(join(PROGRAM, `../${name}.js`)).href;

/** Also serves live lists, which never finish. It notes each exit that is not a kill. */
const LIVE = `
  import { appendFileSync } from 'node:fs';
  import { createServer } from 'node:http';
  import { join } from '${entry('service')}';
  const server = createServer(({ url }, response) => (url === '/live' ? response.write('data: 1\\n\\n') : response.end('live')));
  process.on('exit', () => appendFileSync(new URL('exits', import.meta.url), '.'));
  await join(server.listen(Number(process.env.PORT), '127.0.0.1'), { service: 'lists', noticeMs: 0, eventStreamDrainMs: 100 });`;
const WORKER = `
  import { connect, defineJob } from '${entry('index')}';
  const client = connect();
  client.job(defineJob('mails')).work(async (_, { id }) => void (await client.kv.put('sent/' + id, String(process.pid))));`;

/** A release whose first instance runs `fault` once the second has started, however slow the host is. */
const failingLate = (name: string, problem: string): string => `
  import { appendFileSync, readFileSync } from 'node:fs';
  const starts = new URL('${name}', import.meta.url);
  appendFileSync(starts, '.');
  if (readFileSync(starts).length === 1) setInterval(() => readFileSync(starts).length > 1 && ${problem}, 10).unref();
  ${server(name)}`;

async function startSite({ first = server('v1'), hasWorker = false } = {}) {
  const cwd = temporaryDirectory();
  const ports = await freePorts(9);
  const endpoints = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
  const [gateways, services] = [ports.slice(3, 6), ports.slice(6)];
  const { cert: ca, key } = createAuthority({ name: 'test' });
  const release = (code: string): void => writeFileSync(join(cwd, 'server.mjs'), code);
  release(first);
  writeFileSync(join(cwd, 'worker.mjs'), WORKER);
  const worker = `mailer: { command: ${process.execPath} ${cwd}/worker.mjs, instances: 1, cluster-user: ann }`;
  writeFileSync(join(cwd, 'ca.pem'), ca);
  writeFileSync(join(cwd, 'ca-key.pem'), key, { mode: 0o600 });
  const hosts = endpoints.map((endpoint, at) => {
    const file = `cluster-id: site\nhosts: [${endpoints.join(', ')}]\nca: ../ca.pem\nca-key: ../ca-key.pem
gateway: { port: ${gateways[at]}, log: errors, notice: 0 }
services:
  search: { command: ${process.execPath} ${cwd}/server.mjs, port: ${services[at]}, health: /, cluster-user: search }
  ${hasWorker ? worker : ''}`;
    mkdirSync(join(cwd, `host${at}`));
    writeFileSync(join(cwd, `host${at}/kvorum.yaml`), file);
    return start(['up', '--host', endpoint], { cwd: join(cwd, `host${at}`) });
  });
  onTestFinished(async () => {
    for (const host of hosts) host.process.kill('SIGTERM');
    await Promise.all(hosts.map(({ ended }) => ended));
  });
  const options = { tls: { ca }, timeoutMs: 60_000, onConnection: () => undefined };
  await using open = connect(endpoints, options);
  const prefix = ['kv:kvorum/restart/search/'];
  await open.auth.addRole('release', { read: prefix, write: prefix });
  await open.auth.addRole('search', { roles: ['service'], write: ['registry:lists'] });
  const roles = { ann: 'admin', site: 'gateway', search: 'search', pipeline: 'release' };
  for (const [user, role] of Object.entries(roles)) {
    await open.auth.addUser(user, { roles: [role] });
    const made = await open.auth.createToken(user);
    writeFileSync(join(cwd, `${user}.token`), made.kind === 'refused' ? '' : made.token);
  }
  await open.auth.setMode('on');
  const admin = connect(endpoints, { ...options, token: readText(join(cwd, 'ann.token')) });
  onTestFinished(() => admin.close());
  const as = (user: string, ...words: string[]) =>
    run([...words, '--ca', 'ca.pem', '--token-file', `${user}.token`, '--timeout', '30s'], {
      cwd,
      endpoints,
    });
  writeFileSync(join(cwd, 'gateway.yaml'), 'shop: false\nroutes: [{ path: /*, to: search }]');
  expect(await as('ann', 'gateway', 'apply', 'gateway.yaml')).toMatchObject({ status: 0 });
  const request = async (port: number): Promise<string> => {
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      get({ host: '127.0.0.1', port, ca }, resolve).on('error', reject),
    );
    return `${response.statusCode} ${await text(response)}`;
  };
  for (const port of gateways)
    await until('a route', async () => (await request(port).catch(String)).startsWith('200 '));
  const instances = () => admin.registry.lookup('search', { passingOnly: true });
  await until('three instances', async () => (await instances()).length === 3);
  return { cwd, ca, admin, as, release, gateways, request, instances };
}

test('a good release fails no request and causes no election, and a crashing one stops at the first instance', async () => {
  const { admin, as, release, gateways, request, instances } = await startSite();
  const terms = async () =>
    (await admin.statusAll()).map((report) => 'status' in report && report.status?.term);
  const termsBefore = await terms();
  expect(termsBefore).toEqual(Array.from({ length: 3 }, () => expect.any(Number)));
  const responses: string[] = [];
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const load = [...gateways, ...gateways].map(async (port) => {
    while (!stop.signal.aborted) responses.push(await request(port).catch(String));
  });
  const ids = async () => (await instances()).map(({ id }) => id);
  const restart = (user: string) => as(user, 'service', 'restart', 'search', '--min-healthy', '1s');

  const denied = await restart('search');
  expect(denied).toMatchObject({ status: 5, stderr: expect.stringContaining('kv:kvorum/restart/search/') });
  expect(await as('pipeline', 'service', 'restart', 'other')).toMatchObject({ status: 5 });

  const first = await ids();
  release(server('v2'));
  const good = await restart('pipeline');
  expect(good).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('3 instances of search on 3 hosts'),
  });
  const second = await ids();
  expect(new Set([...first, ...second]).size).toBe(6);
  for (const port of gateways) expect(await request(port)).toMatch(/^200 v2 /);

  release(CRASHING);
  const bad = await restart('pipeline');
  expect(bad).toMatchObject({ status: 1, stderr: expect.stringContaining('exited with status 1') });
  expect(bad.stderr).not.toContain('a bad release');
  const survivors = await ids();
  expect(survivors).toHaveLength(2);
  expect(second).toEqual(expect.arrayContaining(survivors));
  expect((await restart('site')).stderr).toContain('Only an administrator gets');
  // Another attempt begins with the instance that is already down.
  expect(await restart('ann')).toMatchObject({ status: 1, stderr: expect.stringContaining('a bad release') });
  expect(await ids()).toEqual(survivors);

  release(server('v3'));
  expect(await restart('pipeline')).toMatchObject({ status: 0 });
  stop.abort();
  await Promise.all(load);
  expect(responses.filter((response) => !response.startsWith('200 '))).toEqual([]);
  expect(new Set(responses.map((response) => response.split(' ')[1]))).toEqual(new Set(['v1', 'v2', 'v3']));
  expect(await terms()).toEqual(termsBefore);
});

/** Repeats `act` until the returned function is called, which resolves to all results. */
function underLoad<T>(act: (count: number) => Promise<T>): () => Promise<T[]> {
  const results: T[] = [];
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const running = (async () => {
    while (!stop.signal.aborted) results.push(await sleep(50).then(() => act(results.length)));
  })();
  return () => {
    stop.abort();
    return running.then(() => results);
  };
}

test('releases that respond with 500, crash late or hang late stop before the last old instance', async () => {
  const { as, release, gateways, request, instances } = await startSite();
  const finish = underLoad((count) => request(gateways[count % 3]!).catch(String));
  for (const [code, failure] of [
    [
      `${server('bad')} server.prependListener('request', (_, response) => (response.statusCode = 500));`,
      /responds with 500/,
    ],
    [failingLate('crash', 'process.exit(7)'), /exited with status 7 after it had passed/],
    [failingLate('hang', "server.removeAllListeners('request')"), /no longer healthy.*does not respond/],
  ] as const) {
    // Unhealthy hosts come first, so each restart may leave a different host untouched.
    const before = await instances();
    release(code);
    const bad = await as('ann', 'service', 'restart', 'search', '--min-healthy', '4s', '--wait', '25s');
    expect(bad).toMatchObject({ status: 1, stderr: expect.stringMatching(failure) });
    expect((await instances()).some(({ id }) => before.some((old) => old.id === id))).toBe(true);
  }
  expect((await finish()).filter((response) => response.startsWith('500'))).toEqual([]);
});

test('a good release of a worker, and of a service with open live lists, loses no request or job', async () => {
  const { cwd, ca, admin, as, gateways, request, instances } = await startSite({
    first: LIVE,
    hasWorker: true,
  });
  const headers = { accept: 'text/event-stream' };
  const lists = await Promise.all(
    (await instances()).map(({ port }) => fetch(`http://127.0.0.1:${port}/live`, { headers })),
  );
  get({ host: '127.0.0.1', port: gateways[0], path: '/live', ca, headers }, (list) => list.resume());
  const finishRequests = underLoad((count) => request(gateways[count % 3]!).catch(String));
  const finishJobs = underLoad(() => admin.job(defineJob('mails')).send({}));
  for (const service of ['search', 'mailer'])
    expect(await as('ann', 'service', 'restart', service, '--min-healthy', '1s')).toMatchObject({
      status: 0,
      stderr: expect.stringContaining(`3 instances of ${service}`),
    });
  expect(new Set(await finishRequests())).toEqual(new Set(['200 live']));
  const { length } = await finishJobs();
  await until('all jobs', async () => (await admin.kv.count({ prefix: 'sent/' })) === length);
  for (const list of lists) await expect(list.text()).rejects.toThrow('terminated');
  expect(readText(join(cwd, 'exits'))).toBe('...');
  expect(await admin.registry.lookup('mailer')).toEqual([]);
});
