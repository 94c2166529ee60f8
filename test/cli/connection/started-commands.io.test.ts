/** The commands that Kvorum starts reach a cluster with TLS, as the user whose certificate their parent has. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { readText } from '../../../cluster/json-file.ts';
import { connect } from '../../../src/client/client.ts';
import { createAuthority, issueCertificate } from '../../../src/lib/x509/issue-certificate.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { PROGRAM, type Running, start } from '../run-cli.ts';

/** Writes its `PORT` under the name of its parent. Without endpoints it fails, rather than try the default ports. */
const APPLICATION = `#!${process.execPath}
import { connect } from '${pathToFileURL(join(PROGRAM, '../index.js')).href}';
if (process.env.KVORUM_ENDPOINTS === undefined) throw new Error('no endpoints');
process.chdir('/');
const client = connect();
await client.kv.put('seen/' + (process.argv[2] ?? 'watch'), process.env.PORT ?? '', { timeoutMs: 30_000 });
await client.close();
`;

function stopAfterTest(running: Running): void {
  onTestFinished(async () => {
    running.process.kill('SIGTERM');
    await running.ended;
  });
}

test('`up`, `run`, `lock`, `schedule`, `queue work` and `watch --exec` pass on their connection', async () => {
  const cwd = temporaryDirectory();
  const [node, service, other] = await freePorts(3);
  const endpoint = `127.0.0.1:${node}`;
  const authority = createAuthority({ name: 'test' });
  const app = issueCertificate(authority, { identity: { kind: 'user', name: 'app' } });
  const settings = `cluster-id: test\nhosts: [${endpoint}]\nca: ca.pem\nca-key: ca-key.pem
environment-file: secrets.env
services: { app: { command: ${join(cwd, 'app.mjs')} up, port: ${service}, notice: 0s, cluster-user: app } }`;
  const files = {
    'ca.pem': authority.cert,
    'ca-key.pem': authority.key,
    'cert.pem': app.cert,
    'key.pem': app.key,
    // The service must not inherit this token.
    'secrets.env': 'KVORUM_TOKEN=kvt_unknown\n',
  };
  for (const [name, text] of Object.entries({ ...files, 'kvorum.yaml': settings, 'app.mjs': APPLICATION }))
    writeFileSync(join(cwd, name), text, { mode: 0o700 });
  stopAfterTest(start(['up'], { cwd }));
  const options = { tls: { ca: authority.cert }, timeoutMs: 60_000, onConnection: () => undefined };
  await using open = connect(endpoint, options);
  await open.auth.addRole('app', { own: ['kv', 'lock', 'queue'], roles: ['service'] });
  await open.auth.addUser('app', { roles: ['app'] });
  await open.auth.addUser('ann', { roles: ['admin'], password: 'correct horse' });
  await open.queue('work').send('');
  const { revision } = await open.kv.put('changed', '');
  await open.auth.setMode('on');
  const token = await until('the operator token', () => readText(join(cwd, 'data/node/operator-token')));
  await using client = connect(endpoint, { ...options, token });
  await client.kv.delete('seen/up');

  const access = `--endpoints ${endpoint} --ca ca.pem --cert cert.pem --key key.pem`;
  for (const line of [
    `run --service other --port ${other} --notice 0s -- ./app.mjs run`,
    'lock one -- ./app.mjs lock',
    'schedule often --every 1s -- ./app.mjs schedule',
    'queue work work -- ./app.mjs work',
    `watch changed --from-rev ${revision} --exec ./app.mjs`,
  ])
    stopAfterTest(start(`${access} ${line}`.split(' '), { cwd }));

  const ports = { up: String(service), run: String(other), lock: '', schedule: '', work: '', watch: '' };
  for (const [name, port] of Object.entries(ports))
    expect((await until(`the write under ${name}`, () => client.kv.get(`seen/${name}`))).text()).toBe(port);
});
