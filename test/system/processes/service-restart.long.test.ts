/** Releases on three hosts with TLS and RBAC, under load. */

import { mkdirSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { readText } from '../../../cluster/json-file.ts';
import { connect } from '../../../src/client/client.ts';
import { createAuthority } from '../../../src/lib/tls/issue-certificate.ts';
import { run, start } from '../../cli/run-cli.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const CRASHING = 'throw new Error("a bad release");';
const server = (version: string): string => `
  import { createServer } from 'node:http';
  const server = createServer((_, response) => setTimeout(() => response.end('${version} ' + process.pid), 20));
  server.listen(Number(process.env.PORT), '127.0.0.1');
  process.on('SIGTERM', () => server.close());`;

async function startSite() {
  const cwd = temporaryDirectory();
  const ports = await freePorts(9);
  const endpoints = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
  const [gateways, services] = [ports.slice(3, 6), ports.slice(6)];
  const { cert: ca, key } = createAuthority({ name: 'test' });
  const release = (code: string): void => writeFileSync(join(cwd, 'server.mjs'), code);
  release(server('v1'));
  writeFileSync(join(cwd, 'ca.pem'), ca);
  writeFileSync(join(cwd, 'ca-key.pem'), key, { mode: 0o600 });
  const hosts = endpoints.map((endpoint, at) => {
    const file = `cluster-id: site\nhosts: [${endpoints.join(', ')}]\nca: ../ca.pem\nca-key: ../ca-key.pem
gateway: { port: ${gateways[at]}, log: errors, notice: 0 }
services:
  search: { command: ${process.execPath} ${cwd}/server.mjs, port: ${services[at]}, health: /, cluster-user: search }`;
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
  const roles = { ann: 'admin', site: 'gateway', search: 'service', pipeline: 'release' };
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
  return { admin, as, release, gateways, request, instances };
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
