import { chmodSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { checkHosts, loadSite } from '../../../../../cli/commands/clusters/up/load-site.ts';
import type { SettingsError } from '../../../../../src/lib/config/settings-error.ts';
import { isRoot } from '../../../../support/shell.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { run } from '../../../run-cli.ts';

/** Writes files into a new directory, and returns the path of the configuration file. */
function site(settings: string, others: Readonly<Record<string, string | Uint8Array>> = {}): string {
  const directory = temporaryDirectory();
  for (const [name, text] of Object.entries({ 'kvorum.yaml': settings, ...others })) {
    writeFileSync(join(directory, name), text, { mode: 0o600 });
  }
  return join(directory, 'kvorum.yaml');
}

const THREE = `
cluster-id: shop
hosts: [10.0.0.1, 10.0.0.2, 10.0.0.3]
dir: /var/lib/kvorum
gateway: { port: 443, on: [10.0.0.1, 10.0.0.2] }
shop: {}
services:
  search: { command: node server.js, port: 3000, tag: [fast, new], on: 10.0.0.3 }
`;

async function commandLines(file: string, host: string): Promise<Readonly<Record<string, string>>> {
  const { programs } = await loadSite(file, { host });
  return Object.fromEntries(programs.map((program) => [program.name, program.words.join(' ')]));
}

test('one configuration file defines the processes of every host', async () => {
  const file = site(THREE);
  const hosts = '10.0.0.1:7401,10.0.0.2:7401,10.0.0.3:7401';
  expect(await commandLines(file, '10.0.0.1')).toEqual({
    node: `node --dir=/var/lib/kvorum/node --hosts=${hosts} --cluster-id=shop --address=10.0.0.1:7401`,
    gateway: `gateway start --endpoints=${hosts} --port=443 --keep=/var/lib/kvorum/gateway/settings.json`,
    shop: `shop serve --endpoints=${hosts}`,
  });
  expect(await commandLines(file, '10.0.0.3')).toMatchObject({
    search: `run --endpoints=${hosts} --tag=fast --tag=new --port=3000 --service=search -- node server.js`,
  });
  expect(Object.keys(await commandLines(file, '10.0.0.3'))).toEqual(['node', 'shop', 'search']);
});

test('backups run on the hosts that the file names, into a directory next to the file', async () => {
  const file = site('hosts: [kv1, kv2]\nbackups: { to: saved, every: 6h, keep-daily: 30, on: kv1 }\n');
  expect((await commandLines(file, 'kv1'))['backups']).toBe(
    `backup run --endpoints=kv1:7401,kv2:7401 --to=${join(file, '../saved')} --every=6h --keep-daily=30`,
  );
  expect(Object.keys(await commandLines(file, 'kv2'))).toEqual(['node']);
});

test('each host runs a Consul-compatible agent if the file enables it', async () => {
  const file = site(`hosts: [10.0.0.1, kv2]
dir: /var/lib/kvorum
shop:
consul: { dns: 127.0.0.1:8600, dns-ttl: { web: 10s, '*': 5s }, allow-host: [one, two], enable-script-checks: no }
`);
  const before = 'consul start --endpoints=10.0.0.1:7401,kv2:7401 --dns=127.0.0.1:8600 --dns-ttl=web=10s';
  const flags = `${before} --dns-ttl=*=5s --dir=/var/lib/kvorum/consul`;
  const names = '--allow-host=one --allow-host=two';
  expect((await commandLines(file, '10.0.0.1'))['consul']).toBe(`${flags} --address=10.0.0.1 ${names}`);
  // A DNS response cannot use a host name as the address.
  expect((await commandLines(file, 'kv2'))['consul']).toBe(`${flags} ${names}`);
});

test('the etcd-compatible server prefers the node on its own host', async () => {
  const file = site('hosts: [10.0.0.1, kv2]\netcd: { listen: 0.0.0.0:2379 }\n');
  const flags = (await commandLines(file, 'kv2'))['etcd'];
  expect(flags).toBe('etcd start --endpoints=kv2:7401,10.0.0.1:7401 --listen=0.0.0.0:2379');
});

test("processes trust the site's CA in addition to the host's CAs", async () => {
  const before = process.env['NODE_EXTRA_CA_CERTS'];
  process.env['NODE_EXTRA_CA_CERTS'] = '/etc/proxy.pem';
  onTestFinished(() => {
    if (before === undefined) delete process.env['NODE_EXTRA_CA_CERTS'];
    else process.env['NODE_EXTRA_CA_CERTS'] = before;
  });
  const files = { 'ca.pem': '', 'ca-key.pem': '' };
  const { programs, certificates } = await loadSite(
    site('ca: ca.pem\nca-key: ca-key.pem\nnode: false\nshop:\n', files),
  );
  expect(certificates?.trusted).toBe('/etc/proxy.pem');
  expect(programs[0]?.environment['NODE_EXTRA_CA_CERTS']).toMatch(/data\/certificates\/trusted\.pem$/);
});

test("a host is selected by its name in the file, with or without its node's port", async () => {
  const file = site('hosts: [127.0.0.1:1, 127.0.0.1:2, KV3]\nshop:\n');
  expect(Object.keys(await commandLines(file, '127.0.0.1'))).toEqual(['node-1', 'node-2', 'shop']);
  expect((await commandLines(file, '127.0.0.1:2'))['node']).toContain('--address=127.0.0.1:2');
  expect(Object.keys(await commandLines(file, 'Kv3'))).toEqual(['node', 'shop']);
  await expect(loadSite(file, { host: 'kv4' })).rejects.toMatchObject({
    message: '"kv4" is not one of the hosts in the file',
    advice: expect.stringContaining('127.0.0.1, kv3'),
  });
});

test('a configuration file with a BOM and CRLF line endings has the same meaning', async () => {
  const file = site(`\ufeff${THREE.replaceAll('\n', '\r\n')}`);
  expect(await commandLines(file, '10.0.0.2')).toEqual(await commandLines(site(THREE), '10.0.0.2'));
});

test('environment variables override the file, and section settings override top-level settings', async () => {
  process.env['KVORUM_GATEWAY_PORT'] = '8443';
  onTestFinished(() => {
    delete process.env['KVORUM_GATEWAY_PORT'];
  });
  const { programs } = await loadSite(site('timeout: 7s\ngateway: { port: 443, timeout: 9s }\nshop:\n'));
  const [gateway, shop] = programs;
  expect(gateway?.settings.find(({ field }) => field === 'port')).toMatchObject({
    texts: ['8443'],
    origin: { kind: 'variable', name: 'KVORUM_GATEWAY_PORT' },
  });
  expect(gateway?.words).toContain('--timeout=9s');
  expect(shop?.words).toContain('--timeout=7s');
});

test('all errors are reported with their line numbers', async () => {
  const file = site(`hosts: [10.0.0.1, 10.0.0.2, 10.0.0.1]
gatway: {}
node:
  idd: 3
  tick-ms: soon
  learner: constructor
gateway: { port: [1, 2], tls-key: key.pem }
services:
  search: { command: node a.js | tee log, health: / }
`);
  await expect(loadSite(file, { host: '10.0.0.1' })).rejects.toThrow(
    `${file}:
  hosts[2], line 1: 10.0.0.1:7401 is listed twice.
  gatway, line 2: is not a field of this file; did you mean \`gateway\`?
  node.idd, line 4: is not a field of this section; did you mean \`id\`?
  node.tick-ms, line 5: is invalid: "soon". It must be a duration such as \`500ms\`, \`90s\`, \`1h30m\` or \`2w\`.
  node.learner, line 6: must be true or false, not "constructor"
  gateway.port, line 7: takes one value, not a list
  services.search.command, line 9: has a \`|\`, which only a shell understands: write ["sh","-c","node a.js | tee log"]
  services.search, line 9: needs a \`command\`, such as \`node server.js\`
  services.search, line 9: needs a \`port\` for its \`health\``,
  );
});

test.each([
  ['gateway:\n\tport: 1\n', 'line 2: starts with a tab; YAML requires spaces'],
  ['gateway: {}\ngateway: {}\n', 'line 2: `gateway` is a duplicate key'],
  ['', 'must have fields, such as `hosts:` and `node:`'],
  ['cluster-id: a\n', 'defines no process for this host'],
  [
    'hosts: [127.0.0.1:99999]\n',
    'hosts[0], line 1: 127.0.0.1:99999: the port must be a number from 1 to 65535',
  ],
  ['shop:\nbackups: { every: 6h }\n', 'backups, line 2: needs a directory as `to`, or a command as `pipe`'],
  [
    'shop:\nbackups: { to: a, at: sun 03:00 }\n',
    'backups, line 2: at names a weekday, so the interval must be whole weeks',
  ],
  ['shop:\nbackups: { to: a, pipe: cat }\n', 'backups, line 2: give to or pipe, not both'],
  ['shop:\nbackups: { to: $HOME/a }\n', 'backups.to, line 2: has `$HOME`, which is not expanded here'],
  ['shop:\ndir: ~/data\n', 'dir, line 2: has `~`, which is not expanded here'],
  ['shop:\ndir: "data\\temp"\n', 'dir, line 2: has a tab or a newline'],
  ['shop: { keep: "C:\\temp" }\n', 'line 1: a `\\` in double quotes must be written twice'],
  [
    'shop:\nalerts: { email-to: [a@b.test, “c@d.test”] }\n',
    'alerts.email-to[1], line 2: starts with a curly quote',
  ],
  ['shop:\nenvironment: { PASS: !Secret }\n', 'line 2: a string that starts with `!` needs quotes'],
  ['hosts: []\nshop:\n', 'hosts[0], line 1: It names no host.'],
  ['gateway: { port: 80 }\nshop: { port: 80 }\n', 'shop, line 2: needs port 80, which gateway already uses'],
  [
    'services:\n  a: { command: a, port: 80, instances: 1..3 }\n  b: { command: b, port: 82 }\n',
    'services.b, line 3: needs port 82, which a already uses',
  ],
  [
    'hosts: [127.0.0.1:80]\ngateway: { port: 80 }\n',
    'gateway, line 2: needs port 80, which node already uses',
  ],
  [
    'shop:\nservices:\n  shop: { command: a, port: 1 }\n',
    'services.shop, line 3: has the same name as another process in this file',
  ],
  [
    'services:\n  a b: { command: a, port: 1 }\n',
    'services["a b"], line 2: needs a name of letters, digits, dots, dashes and underscores',
  ],
])('%j is rejected', async (settings, reason) => {
  await expect(loadSite(site(settings))).rejects.toThrow(reason);
});

test("checking all hosts reports each host's errors once", async () => {
  const file = site(`hosts: [kv1, kv2]
dri: /data
gateway: { prot: 443, on: kv1 }
shop: { prot: 7450, on: kv2 }
`);
  const error = await checkHosts(file).catch((reason: unknown) => reason);
  expect((error as SettingsError).faults.map(({ path, line }) => [line, path.join('.')])).toEqual([
    [2, 'dri'],
    [3, 'gateway.prot'],
    [4, 'shop.prot'],
  ]);
});

test('a world-readable secret file is rejected', async () => {
  const file = site('environment-file: secrets.env\ngateway: { tls-key: key.pem }\n', {
    'secrets.env': 'KVORUM_SHOP_KEY="a b"\n',
    'key.pem': '',
  });
  const { programs } = await loadSite(file);
  expect(programs[0]?.environment).toEqual({ KVORUM_SHOP_KEY: 'a b' });
  const directory = join(file, '..');
  for (const name of ['secrets.env', 'key.pem']) chmodSync(join(directory, name), 0o644);
  await expect(loadSite(file)).rejects.toThrow(/every user .*secrets\.env[^]*every user .*key\.pem/);
});

test('a section can be enabled and disabled, and its hosts may be written with ports', async () => {
  const file = site('hosts: [127.0.0.1:1, kv2]\ngateway: off\nconsul: yes\nshop: { on: 127.0.0.1:1 }\n');
  expect(Object.keys(await commandLines(file, '127.0.0.1'))).toEqual(['node', 'shop', 'consul']);
  expect(Object.keys(await commandLines(file, 'kv2'))).toEqual(['node', 'consul']);
});

test('a repeatable flag accepts a list', async () => {
  const slack = ['https://chat.example/a', 'https://chat.example/b'];
  const { alerts } = await commandLines(
    site(`hosts: [kv1]\nalerts: { slack: [${slack.join(', ')}] }\n`),
    'kv1',
  );
  expect(alerts).toBe(`alert run --endpoints=kv1:7401 --slack=${slack.join(' --slack=')}`);
  await expect(loadSite(site('shop: { port: [1, 2] }\n'))).rejects.toThrow('takes one value, not a list');
});

async function variablesIn(text: Uint8Array | string): Promise<unknown> {
  const file = site('environment-file: secrets.env\nshop:\n', { 'secrets.env': text });
  return (await loadSite(file)).programs[0]?.environment;
}

test('an env file may be UTF-16, and all of its invalid lines are reported', async () => {
  expect(await variablesIn(Buffer.from('\ufeffA=ä\r\nB=2\r\n', 'utf16le'))).toEqual({ A: 'ä', B: '2' });
  await expect(variablesIn('A=b#c\nB="b#c"\nno variable\n')).rejects.toThrow(
    'environment-file, line 1: secrets.env, line 1: `A` has a `#`, which starts a comment: put the value in quotes\n' +
      '  environment-file, line 1: secrets.env, line 3: is not a variable; each line must be NAME=value',
  );
  await expect(variablesIn(Buffer.from('A=1\nB=Gr\xfc\xdfe\n', 'latin1'))).rejects.toThrow(
    /line 2 of .*secrets\.env is not UTF-8/,
  );
});

test('a directory without write permission is rejected before any process starts', async () => {
  const file = site('shop:\ndir: locked/data\n');
  const directory = join(file, '..');
  chmodSync(directory, 0o755);
  chmodSync(file, 0o644);
  mkdirSync(join(directory, 'locked'), { mode: 0o555 });
  // Root can write anywhere.
  const user = isRoot() ? 65_534 : undefined;
  const { status, stderr } = await run(['up', '--config', file], { cwd: directory, user });
  expect(status).toBe(2);
  expect(stderr).toContain(`dir, line 2: this user cannot write to ${join(directory, 'locked')}`);
  expect(readdirSync(join(directory, 'locked'))).toEqual([]);
});

test.each(['cluster-id', 'clusterId', 'tokenFile', 'timeout'])(
  'an empty top-level %s is reported once, on its own line',
  async (field) => {
    const file = site(`hosts: [kv1]\nshop:\n${field}:\ngateway:\n`);
    await expect(loadSite(file, { host: 'kv1' })).rejects.toMatchObject({
      faults: [{ path: [field], line: 3, detail: 'has no value; write one, or omit the field' }],
    });
  },
);

const service = (more: string): string => `services: { app: { command: app, port: 3000, ${more} } }\n`;

test("the site's credentials in environment variables do not replace a service's `cluster-user`", async () => {
  const top = 'hosts: [kv1]\nca: ca.pem\nca-key: ca-key.pem\nenvironment-file: secrets.env\n';
  const secrets = 'KVORUM_TOKEN=kvt_site\nKVORUM_TOKEN_FILE=/t\nKVORUM_CERT=/c\nKVORUM_KEY=/k\nOTHER=1\n';
  const file = site(top + service('cluster-user: ann'), { 'secrets.env': secrets });
  const app = (await loadSite(file, { host: 'kv1' })).programs.find(({ name }) => name === 'app');
  expect(app?.environment).toEqual({ OTHER: '1', NODE_EXTRA_CA_CERTS: expect.any(String) });
  expect(app?.words.join(' ')).toMatch(/--cert=\S+\/user-ann\.pem --key=\S+\/user-ann\.pem /);
});

test.each([
  ['cert: own, key: own', /--cert=\S+\/own --key=\S+\/own /],
  ['token-file: own', /--token-file=\S+\/own /],
])("the site's token does not replace a service's `%s`", async (fields, flags) => {
  const top = 'hosts: [kv1]\nca: ca.pem\ntoken-file: site.token\nenvironment-file: secrets.env\n';
  const secrets = 'KVORUM_TOKEN=kvt_site\nKVORUM_TOKEN_FILE=/site.token\n';
  const file = site(top + service(fields), { 'secrets.env': secrets });
  const app = (await loadSite(file, { host: 'kv1' })).programs.find(({ name }) => name === 'app');
  expect(app?.environment).toEqual({});
  expect(app?.words.join(' ')).toMatch(flags);
  expect(app?.words.join(' ')).not.toContain('site.token');
});

test('a generated file with `client-cert-auth` loads', async () => {
  const top = 'hosts: [kv1]\nca: ca.pem\nca-key: ca-key.pem\n';
  const file = site(`${top}etcd: { tls-client-ca: ca.pem, client-cert-auth: true }`);
  expect((await commandLines(file, 'kv1'))['etcd']).toContain('--tls-client-ca=');
});

test('a service acts as the user with its name, unless it has credentials of its own', async () => {
  const top = 'hosts: [kv1]\nca: ca.pem\nca-key: ca-key.pem\n';
  const { app } = await commandLines(site(top + service('')), 'kv1');
  expect(app).toMatch(/--cert=\S+\/user-app\.pem --key=\S+\/user-app\.pem /);
  expect((await commandLines(site(top + service('token-file: a')), 'kv1'))['app']).not.toContain('--cert=');
  const named = site(`${top}services: { site: { command: app } }`);
  await expect(checkHosts(named)).rejects.toThrow('needs `cluster-user`');
});

test.each(['operator', 'anonymous', 'kvorum'])('a site creates no service user named %s', async (name) => {
  const top = 'hosts: [kv1]\nca: ca.pem\nca-key: ca-key.pem\nadmin-password-file: password\n';
  const file = site(`${top}services: { ${name}: { command: app } }`, { password: 'correct horse' });
  await expect(checkHosts(file)).rejects.toThrow(`the user ${name} is reserved`);
});

test("a service with a `cluster-user` gets none of the site's credentials, and needs the CA's key", async () => {
  const top = 'hosts: [kv1]\nca: ca.pem\nca-key: ca-key.pem\ntoken-file: site.token\n';
  const { app } = await commandLines(site(top + service('cluster-user: ann')), 'kv1');
  expect(app).toMatch(/--cert=\S+\/user-ann\.pem --key=\S+\/user-ann\.pem /);
  expect(app).not.toContain('token');
  for (const [settings, detail] of [
    [`hosts: [kv1]\n${service('cluster-user: ann')}`, 'needs the top-level field `ca-key`'],
    [top + service('cluster-user: ann, token-file: a'), 'cannot be used with `token-file`'],
    [top + service('cluster-user: ../ann'), 'needs a name of letters'],
    [`${top}gateway: { cluster-user: ann }`, 'is not a field of this section'],
  ] as const)
    await expect(checkHosts(site(settings))).rejects.toThrow(detail);
});
