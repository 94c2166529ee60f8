/** A site's service gets only what its entry asks for. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { OWN_LIBRARY } from '../../../../bench/targets/built-commit.ts';
import { loadSite } from '../../../../cli/commands/clusters/up/load-site.ts';
import { checkVariables } from '../../../../cli/commands/monitoring/upgrade/check-variables.ts';
import { loadSiteHosts } from '../../../../cli/commands/monitoring/upgrade/load-site-hosts.ts';
import { connectAsNode } from '../../../../cluster/site/known-hosts.ts';
import { type Running, run } from '../../../cli/run-cli.ts';
import { setUpNode } from '../../../cli/set-up-node.ts';
import { CA } from '../../../lib/tls/certificate-files.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { startParent } from '../../../system/manual/tutorial-project.ts';
import { addUser } from './role-users.ts';

/** Prints, whenever that changes, what it may do and which secrets it has. */
const PROBE = `const { connect, defineCollection, field } = await import('${pathToFileURL(OWN_LIBRARY).href}');
  const client = connect(undefined, { timeoutMs: 60_000 });
  const sessions = client.collection(defineCollection('auth.session', { schema: { id: field.text() }, key: 'id' }));
  const may = (call) => call.then(() => true, (error) => (error.code === 'DENIED' ? false : error.code));
  const secrets = Object.keys(process.env).filter((name) => process.env[name].includes('secret')).sort();
  for (let last; ; await new Promise((resolve) => setTimeout(resolve, 200))) {
    const found = { read: await may(sessions.get('a')), write: await may(sessions.delete('a')), secrets };
    if (last !== (last = JSON.stringify(found))) console.log('found', last);
  }`;

function service(access?: string, fields: object = {}): object {
  const command = [process.execPath, '--input-type=module', '--eval', PROBE];
  return {
    command,
    notice: '0s',
    ...(access !== undefined && { environment: { KVORUM_ACCESS: access } }),
    ...fields,
  };
}

/** Returns what a service has last found. */
function foundBy(up: Running, name: string): unknown {
  const lines = [...up.stdout().matchAll(new RegExp(`^${name} +\\| found (.*)\\n`, 'gm'))];
  return JSON.parse(lines.at(-1)?.[1] ?? 'null');
}

/** Writes a site's files, and returns the path of its configuration. */
function writeSite(
  fields: object,
  files: Readonly<Record<string, string>> = {},
  directory = temporaryDirectory(),
): string {
  for (const [name, text] of Object.entries({ 'kvorum.yaml': JSON.stringify(fields), ...files }))
    writeFileSync(join(directory, name), text, { mode: 0o600 });
  return join(directory, 'kvorum.yaml');
}

test("a service gets the logins and the shop's key only if it asks, also in a later reload", async () => {
  const top = {
    hosts: [`127.0.0.1:${(await freePorts(1))[0]}`],
    ca: 'ca.pem',
    'ca-key': 'ca-key.pem',
    'admin-password-file': 'password',
    'environment-file': 'secrets.env',
  };
  const variables = 'KVORUM_SHOP_KEY=secret\nKVORUM_TOKEN=secret\nKVORUM_PASSWORD=secret\nMAIL_KEY=secret';
  const files = {
    'ca.pem': CA.cert,
    'ca-key.pem': CA.key,
    password: 'correct horse',
    'secrets.env': variables,
  };
  const services = { auth: service(), web: service('better-auth, shop-key'), typo: service('better_auth') };
  const file = writeSite({ ...top, services }, files);
  const up = startParent(['up', '--config', file], {});
  await until('authentication', () => up.stderr().includes('authentication is on'));
  await expect.poll(() => foundBy(up, 'auth')).toEqual({ read: false, write: false, secrets: ['MAIL_KEY'] });
  const granted = { read: true, write: true };
  await expect
    .poll(() => foundBy(up, 'web'))
    .toEqual({ ...granted, secrets: ['KVORUM_SHOP_KEY', 'MAIL_KEY'] });
  expect(up.stderr()).toContain('typo is not started: KVORUM_ACCESS has the unknown word "better_auth"');

  writeSite({ ...top, services: { auth: service('better-auth'), web: service() } }, {}, join(file, '..'));
  up.process.kill('SIGHUP');
  await expect.poll(() => foundBy(up, 'auth')).toEqual({ ...granted, secrets: ['MAIL_KEY'] });
  await expect.poll(() => foundBy(up, 'web')).toEqual({ ...granted, secrets: ['MAIL_KEY'] });
  const loaded = await loadSite(file);
  await using client = await connectAsNode(loaded, loaded.certificates!);
  const { token } = await addUser(client, 'root', { roles: ['admin'] });
  const access = { endpoints: top.hosts, env: { KVORUM_TOKEN: token, KVORUM_CA: join(file, '../ca.pem') } };
  const { stdout } = await run(['upgrade', 'check', '--config', file], access);
  const commands = Array.from(stdout.matchAll(/`npx kvorum (role revoke .*?)`/g), ([, line = '']) => line);
  expect(commands).toEqual(["role revoke site-web --read 'collection:auth.*' --write 'collection:auth.*'"]);
  await run([...commands[0]!.replaceAll("'", '').split(' '), '--yes'], access);
  await expect.poll(() => foundBy(up, 'web')).toMatchObject({ read: false, write: false });
});

test("without a CA key, only a service that asks acts with the site's token, and one without credentials is not started", async () => {
  const { cluster, client } = await setUpNode();
  const [site, own] = [
    await addUser(client, 'site', { roles: ['admin'] }),
    await addUser(client, 'own', { roles: ['service'] }),
  ];
  await client.auth.setMode('on');
  const services = {
    unasked: service(),
    shared: service('site-credentials'),
    own: service(undefined, { 'token-file': 'own.token' }),
  };
  const { endpoints } = cluster;
  const file = writeSite(
    { endpoints, 'token-file': 'site.token', services },
    { 'site.token': site.token, 'own.token': own.token },
  );
  const up = startParent(['up', '--config', file], {});
  await expect.poll(() => foundBy(up, 'shared')).toMatchObject({ read: true });
  await expect.poll(() => foundBy(up, 'own')).toMatchObject({ read: false });
  const reason = "it has no credentials, and does not get the site's token-file";
  expect(up.stderr()).toContain(`unasked is not started: ${reason}`);
  expect(foundBy(up, 'unasked')).toBeNull();
  expect(await run(['config', 'check', '--config', file])).toMatchObject({
    status: 0,
    stderr: expect.stringContaining(`unasked will not start`),
  });
});

const SOURCES = [
  { 'token-file': 'of-site' },
  { cert: 'of-site', key: 'of-site' },
  { environment: { KVORUM_TOKEN: 'of-site' } },
  { environment: { KVORUM_TOKEN_FILE: 'of-site' } },
  { environment: { KVORUM_CERT: 'of-site', KVORUM_KEY: 'of-site' } },
];
const ENTRIES = [
  {},
  { 'token-file': 'own' },
  { cert: 'own', key: 'own' },
  { environment: { KVORUM_TOKEN: 'own' } },
];

test.each(SOURCES)("no service that has not asked inherits the site's %j", async (source) => {
  const services = Object.fromEntries(ENTRIES.map((entry, at) => [`s${at}`, { command: 'a', ...entry }]));
  const asking = { command: 'a', environment: { KVORUM_ACCESS: 'site-credentials' } };
  const file = writeSite({ ...source, services: { ...services, asking } }, { 'of-site': '', own: '' });
  const found = (await loadSite(file)).programs.map(({ words, environment, access }) => ({
    inherits: JSON.stringify([words, environment]).includes('of-site'),
    starts: access?.refusal === undefined,
  }));
  expect(found).toEqual([
    ...ENTRIES.map((_, at) => ({ inherits: false, starts: at > 0 })),
    { inherits: true, starts: true },
  ]);
});

test.each(['KVORUM_ACCESS', 'KVORUM_INHERIT'])('only the entry of a service can set %s', async (name) => {
  const file = writeSite({ environment: { [name]: 'shop-key' }, services: { web: { command: 'a' } } });
  await expect(loadSite(file)).rejects.toThrow('set it in the entry of each service');
});

test('a service has only the identity for secrets that its entry names', async () => {
  const services = {
    none: { command: 'a' },
    asking: { command: 'a', environment: { KVORUM_ACCESS: 'site-credentials' } },
    own: { command: 'a', environment: { KVORUM_IDENTITY_FILE: 'own.key' } },
  };
  const { programs } = await loadSite(
    writeSite({ environment: { KVORUM_IDENTITY_FILE: 'site.key' }, services }),
  );
  expect(programs.map(({ environment }) => environment['KVORUM_IDENTITY_FILE'])).toEqual([
    undefined,
    undefined,
    'own.key',
  ]);
});

const SHARED = ['AWS_ACCESS_KEY_ID', 'AWS_PROFILE', 'AWS_REGION', 'BILLING_KEY', 'MAIL_KEY'];
const CONSUMERS = JSON.stringify({ consumers: { billing: { key: 'env:BILLING_KEY' } } });

/** Writes a site whose environment file has `SHARED`, and whose gateway has `CONSUMERS` in a file and in its cache. */
function writeSharingSite(fields: object): string {
  const directory = temporaryDirectory();
  mkdirSync(join(directory, 'data/gateway'), { recursive: true });
  const services = {
    web: { command: 'a' },
    asking: { command: 'a', environment: { KVORUM_INHERIT: 'AWS_* BILLING_KEY' } },
  };
  const files = {
    'secrets.env': SHARED.map((name) => `${name}=x\n`).join(''),
    'gateway.json': CONSUMERS,
    'gateway.mjs': "export default { consumers: { billing: { key: `env:${'BILLING'}_KEY` } } };",
    'invalid.yaml': 'consumers: { billing: { key: env:BILLING_KEY',
    'data/gateway/settings.json': JSON.stringify({ revision: 1, document: CONSUMERS }),
  };
  const hosts = ['127.0.0.1', '127.0.0.2'];
  return writeSite(
    { hosts, dir: 'data', 'environment-file': 'secrets.env', services, ...fields },
    files,
    directory,
  );
}

test.each([
  [{ backups: { to: 'backups' } }, []],
  [{ backups: { to: 's3://a/b' } }, ['AWS_ACCESS_KEY_ID', 'AWS_PROFILE']],
  [{ backups: { pipe: 'aws s3 cp - s3://a/b' } }, ['AWS_ACCESS_KEY_ID', 'AWS_PROFILE']],
  [
    { backups: { to: 'backups', after: 'aws s3 sync backups s3://a/b' } },
    ['AWS_ACCESS_KEY_ID', 'AWS_PROFILE'],
  ],
  [{ backups: { to: 's3://a/b', on: '127.0.0.2' } }, ['AWS_ACCESS_KEY_ID', 'AWS_PROFILE']],
  [{ backups: { environment: { KVORUM_BACKUP_TO: 's3://a/b', AWS_PROFILE: 'own' } } }, ['AWS_ACCESS_KEY_ID']],
  [{ gateway: true }, ['BILLING_KEY']],
  [{ gateway: { keep: 'none.json' } }, []],
  [{ gateway: { settings: 'gateway.json', on: '127.0.0.2' } }, ['BILLING_KEY']],
  [{ gateway: { settings: 'gateway.mjs' } }, ['BILLING_KEY']],
  [{ gateway: { settings: 'invalid.yaml' } }, ['BILLING_KEY']],
])('with %j, a service inherits %j only if it asks', async (fields, withheld) => {
  const { programs } = await loadSite(writeSharingSite(fields), { host: '127.0.0.1' });
  for (const { name, environment } of programs)
    expect([name, SHARED.filter((each) => environment[each] === undefined)]).toEqual([
      name,
      name === 'web' ? withheld : [],
    ]);
});

test('the upgrade check names what each service does not inherit, also for the stored configuration', async () => {
  const file = writeSharingSite({ backups: { to: 's3://a/b' }, gateway: { keep: 'none.json' } });
  expect(checkVariables(await loadSiteHosts(file, CONSUMERS))).toMatchObject({
    state: 'note',
    detail: expect.stringMatching(/^web does not inherit AWS_ACCESS_KEY_ID AWS_PROFILE BILLING_KEY\. If /),
  });
});
