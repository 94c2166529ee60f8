/** Tests the sections that serve other protocols, in a site as `init` generates it. */

import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { loadSite } from '../../../../../cli/commands/clusters/up/load-site.ts';
import { SITE_ROLE } from '../../../../../cluster/site/site-roles.ts';
import { connect } from '../../../../../src/client/client.ts';
import { freePorts } from '../../../../support/free-ports.ts';
import { probe } from '../../../../support/probe.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { run, type Running, start } from '../../../run-cli.ts';

const ETCD = 'etcd: { tls-client-ca: ca.pem }';

/** Generates a site with one host, and returns its directory. */
async function generate(address: string, edit: (generated: string) => string): Promise<string> {
  const cwd = temporaryDirectory();
  await run(['init', '--hosts', address, '--no-gateway', '--backups', '', '--out', '.'], { cwd });
  const path = join(cwd, 'kvorum.yaml');
  writeFileSync(path, edit(readFileSync(path, 'utf8').replace('/var/lib/kvorum', 'data')));
  writeFileSync(join(cwd, 'own.token'), 'kvt_own', { mode: 0o600 });
  return cwd;
}

async function startHost(cwd: string, address: string) {
  const up: Running = start(['up'], { cwd });
  onTestFinished(async () => {
    up.process.kill('SIGTERM');
    await up.ended;
  });
  await until('authentication', () => up.stderr().includes('authentication is on'));
  const password = readFileSync(join(cwd, 'operator.password'), 'utf8').trim();
  const tls = { ca: join(cwd, 'ca.pem') };
  return { up, admin: connect(address, { tls, user: 'operator', password, timeoutMs: 60_000 }) };
}

test('the sections etcd, api and consul give each caller its own permissions', async () => {
  const [node, etcd, api, consul, dns] = (await freePorts(5)).map((port) => `127.0.0.1:${port}`);
  const cwd = await generate(node!, (generated) =>
    `${generated}api: { port: ${api!.split(':')[1]}, tls-client-ca: ca.pem }\n`
      .replaceAll(/^# (?=consul:$|etcd:$| {2}(?:http|dns|listen|tls-client-ca):)/gm, '')
      .replace('0.0.0.0:2379', etcd!)
      .replace('127.0.0.1:8500', consul!)
      .replace('127.0.0.1:8600', dns!),
  );
  await using admin = (await startHost(cwd, node!)).admin;
  await admin.auth.addRole('billing', { read: ['kv:billing/'] });
  await admin.auth.addUser('billing', { roles: ['billing'] });
  const made = await admin.auth.createToken('billing');
  const headers = { authorization: `Bearer ${made.kind === 'refused' ? '' : made.token}` };
  for (const key of ['billing/pool', 'other']) await admin.kv.put(key, '10');
  for (const user of ['billing', 'unknown'])
    await run(['cert', 'client', user, '--ca', 'ca.pem', '--ca-key', 'ca-key.pem'], { cwd });

  const send = (user: string, url: string, options: object, body?: string) =>
    new Promise<number | undefined>((resolve) => {
      const [ca, cert, key] = ['ca', user, `${user}-key`].map((name) =>
        readFileSync(join(cwd, `${name}.pem`)),
      );
      request(url, { ...options, ca, cert, key, agent: false }, (response) => {
        void text(response).then(() => resolve(response.statusCode));
      })
        .on('error', () => resolve(undefined))
        .end(body);
    });
  const site = await admin.auth.roles().then((roles) => roles.find(({ name }) => name === 'site'));
  expect(site).toMatchObject({ roles: ['gateway', 'shop', 'observer'], own: [] });
  const readers = {
    etcd: (key: string, user = 'billing') =>
      send(user, `https://${etcd}/v3/kv/range`, { method: 'POST' }, JSON.stringify({ key: btoa(key) })),
    api: (key: string) => send('billing', `https://${api}/v1/keys/${key}`, { headers }),
    consul: async (key: string) =>
      (await probe(`http://${consul}/v1/kv/${key}`, { headers }).catch(() => undefined))?.status,
  };
  for (const [name, read] of Object.entries(readers)) {
    // An agent checks its caller's permissions, and then uses its own.
    if (name === 'consul')
      await admin.auth.setRole('site', { ...SITE_ROLE, read: [...SITE_ROLE.read!, 'kv:billing/'] });
    const status = await until(name, async () => {
      const found = await read('billing/pool');
      return found !== undefined && found < 500 && found;
    });
    expect([name, status, await read('other')]).toEqual([name, 200, 403]);
  }
  expect(await readers.etcd('billing/pool', 'unknown')).toBeOneOf([401, 403]);
  expect(await send('billing', `https://${api}/v1/keys/billing/pool`, {})).toBe(401);
  expect(await admin.auth.user('site')).toMatchObject({ roles: ['site'] });
  // The etcd server's user is no substitute for a person.
  expect(await admin.auth.deleteUser('operator')).toMatchObject({ reason: 'nobody-left' });
});

test('a person who has the name of the user for etcd is neither changed nor impersonated', async () => {
  const [node, etcd] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const cwd = await generate(node!, (generated) => generated);
  const host = await startHost(cwd, node!);
  await using admin = host.admin;
  expect(await admin.auth.user('etcd@site')).toBeUndefined();
  await admin.auth.addUser('etcd@site', { roles: ['observer'], password: 'correct horse' });
  writeFileSync(join(cwd, 'kvorum.yaml'), `etcd: { listen: "${etcd}", tls-client-ca: ca.pem }`, {
    flag: 'a',
  });
  host.up.process.kill('SIGHUP');
  await until('the refusal', () => host.up.stderr().includes('etcd is not started: the user etcd@site'));
  expect(await admin.auth.user('etcd@site')).toMatchObject({ roles: ['observer'] });
});

test.each([
  [ETCD, 'user-etcd%40site.pem'],
  ['etcd: { environment: { KVORUM_ETCD_TLS_CLIENT_CA: ca.pem } }', 'user-etcd%40site.pem'],
  ['etcd:', 'programs.pem'],
  ['etcd: { tls-client-ca: ca.pem, environment: { KVORUM_TOKEN: kvt_own } }', 'programs.pem'],
  ['etcd: { tls-client-ca: ca.pem, token-file: own.token }', undefined],
  [`token-file: own.token\n${ETCD}`, undefined],
  ['api: { tls-client-ca: ca.pem }', 'programs.pem'],
  ['shop: { tls-client-ca: ca.pem }', 'programs.pem'],
])('the section `%s` gets the certificate %s', async (section, file) => {
  const cwd = await generate('kv1', (generated) => generated.replace(/^alerts:$/m, section));
  expect(await certificateOf(cwd)).toBe(file);
});

test('the section etcd stays the user site if the hosts create no users', async () => {
  const cwd = await generate('kv1', (generated) =>
    generated.replace(/^alerts:$/m, ETCD).replace(/^admin-password-file.*/m, ''),
  );
  expect(await certificateOf(cwd)).toBe('programs.pem');
});

/** Returns the name of the certificate with which the site's last process authenticates. */
async function certificateOf(cwd: string): Promise<string | undefined> {
  const { programs } = await loadSite(join(cwd, 'kvorum.yaml'), { host: 'kv1' });
  const flag = programs.at(-1)?.words.find((word) => word.startsWith('--cert='));
  return flag?.split('/').at(-1);
}
