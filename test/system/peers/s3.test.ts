/** Backups in S3, against `rclone serve s3`. A proxy in front of it injects the faults of a real service. */

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { type Ended, run, start } from '../../cli/run-cli.ts';
import { openCluster } from '../../operations/backup/scheduler-fixture.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

type Fault = 'down' | readonly [status: number, code: string] | undefined;

const TO = 's3://backups/my shop';
const failure = (status: number, text: string): object => ({
  status,
  stderr: expect.stringContaining(text),
});

async function openS3() {
  const { cluster, client } = await openCluster(1);
  const [root, home] = [temporaryDirectory(), temporaryDirectory()];
  mkdirSync(join(root, 'backups'));
  const [port, proxyPort] = await freePorts(2);
  const flags = [
    '--addr',
    `127.0.0.1:${port}`,
    '--auth-key',
    'key,secret',
    '--dir-cache-time',
    '0s',
    '--config',
    '',
  ];
  const server = spawn('rclone', ['serve', 's3', root, ...flags], { stdio: 'ignore' });
  onTestFinished(() => void server.kill('SIGKILL'));
  await until('rclone', () => fetch(`http://127.0.0.1:${port}/`).catch(() => undefined));
  const s3 = { requests: [] as string[], faultOf: (_: IncomingMessage): Fault => undefined };
  const proxy = createServer((incoming, response) => {
    const { method, url: path, headers } = incoming;
    const fault = s3.faultOf(incoming);
    s3.requests.push(`${method} ${path}`);
    if (fault === 'down') return void response.destroy();
    if (fault !== undefined) {
      const body = `<Error><Code>${fault[1]}</Code><Message>${fault[1]}</Message></Error>`;
      return void incoming.resume().on('end', () => response.writeHead(fault[0]).end(body));
    }
    const { expect: _, ...others } = headers;
    const upstream = request({ host: '127.0.0.1', port, method, path, headers: others }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)),
    );
    incoming.pipe(upstream.on('error', () => response.destroy()));
  });
  await once(proxy.listen(proxyPort, '127.0.0.1'), 'listening');
  onTestFinished(() => proxy.close().closeAllConnections());
  const env = {
    AWS_ACCESS_KEY_ID: 'key',
    AWS_SECRET_ACCESS_KEY: 'secret',
    AWS_ENDPOINT_URL: `http://127.0.0.1:${proxyPort}`,
    AWS_EC2_METADATA_DISABLED: 'true',
    KVORUM_S3_RETRY_TIME: '5s',
    AWS_CONFIG_FILE: join(home, 'config'),
    AWS_SHARED_CREDENTIALS_FILE: join(home, 'credentials'),
  };
  const options = { endpoints: [cluster.address(1)], env, cwd: home };
  const backup = (...words: readonly string[]): Promise<Ended> => run(['backup', ...words], options);
  return {
    s3,
    client,
    node: cluster.nodes.get(1)!,
    stored: join(root, 'backups', 'my shop'),
    options,
    backup,
  };
}

test('continuous backup outlasts an outage, and the bucket alone lists, drills, undoes and restores', async () => {
  const { s3, client, node, stored, options, backup } = await openS3();
  const key = await generateX25519Identity();
  writeFileSync(join(options.cwd, 'key'), key);
  const running = start(
    ['backup', 'run', '--continuous', '--to', `${TO}/`, '--recipient', await identityToRecipient(key)],
    options,
  );
  const shipped = (revision: number): Promise<unknown> =>
    until('the write', () => (node.status().counts['recoverableToRevision'] ?? 0) >= revision);
  await shipped((await client.kv.put('a', 'before')).revision);
  s3.faultOf = () => 'down';
  const { revision } = await client.kv.put('a', 'during');
  await until('the failure', () => running.stderr().includes('is not being shipped'));
  expect(await backup('list', TO)).toMatchObject({
    status: 3,
    stderr: expect.stringContaining('S3_UNREACHABLE'),
  });
  s3.faultOf = () => undefined;
  await shipped(revision);
  // These sort before the segments, which are then on the second page of a listing.
  for (let count = 0; count < 1_100; count++) writeFileSync(join(stored, 'log', `a${count}`), '');
  const identity = ['--identity', 'key'];
  expect(
    await backup('undo', '--prefix', 'a', '--revisions', String(revision), '--yes', ...identity),
  ).toMatchObject({ status: 0 });
  expect((await client.kv.get('a'))?.text()).toBe('before');
  running.process.kill('SIGTERM');
  expect(await running.ended).toMatchObject({ status: 0, stderr: expect.not.stringContaining('gap') });
  await node.stop();

  const [listed, drill, restored] = await Promise.all([
    backup('list', TO, '--json'),
    backup('drill', TO, '--latest', '--check', '--json', ...identity),
    backup('restore', TO, 'data', '--revision', String(revision), '--json', ...identity),
  ]);
  expect(JSON.parse(listed.stdout).backups).toMatchObject([
    { state: 'encrypted', logUntil: expect.any(String) },
  ]);
  expect(JSON.parse(drill.stdout)).toMatchObject({ keys: 1 });
  expect([JSON.parse(restored.stdout), restored.stderr]).toMatchObject([
    { revision },
    expect.stringMatching(/^The former cluster could not be asked .*no node responds.*\n$/),
  ]);
  expect(s3.requests).toContainEqual(expect.stringContaining('continuation-token'));
});

test('a large backup is uploaded in parts despite throttling, and a failed upload leaves nothing', async () => {
  const { s3, client, stored, backup } = await openS3();
  for (let count = 0; count < 20; count++) await client.kv.put(`k${count}`, randomBytes(1_000_000));
  s3.faultOf = () => (s3.requests.length % 2 === 0 ? [503, 'SlowDown'] : undefined);
  expect(await backup('run', '--once', '--to', TO)).toMatchObject({ status: 0 });
  expect(s3.requests).toContainEqual(expect.stringContaining('partNumber=2'));
  const [file] = readdirSync(stored);
  expect(await backup('verify', `${TO}/${file}`)).toMatchObject({ status: 0 });
  s3.faultOf = ({ url }) => (url?.includes('partNumber=2') ? [403, 'AccessDenied'] : undefined);
  expect(await backup('run', '--once', '--to', TO)).toMatchObject({ status: 4 });
  expect(s3.requests).toContainEqual(expect.stringMatching(/^DELETE .*uploadId=/));
  expect(readdirSync(stored)).toEqual([file]);
});

test('a bucket that forbids deletion keeps good backups, and prune works once it is allowed', async () => {
  const { s3, stored, backup } = await openS3();
  s3.faultOf = ({ method }) => (method === 'DELETE' ? [403, 'AccessDenied'] : undefined);
  await backup('run', '--once', '--to', TO);
  expect(await backup('run', '--once', '--to', TO, '--keep-last=1')).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('lifecycle rule'),
  });
  expect(await backup('prune', '--yes')).toMatchObject({
    status: 5,
    stderr: expect.stringContaining('S3_DENIED'),
  });
  expect(readdirSync(stored)).toHaveLength(2);
  s3.faultOf = () => undefined;
  expect(await backup('prune', TO, '--yes')).toMatchObject({ status: 0 });
  expect(readdirSync(stored)).toHaveLength(1);
});

test('a profile is used, and a wrong address or key gets an error with the next step', async () => {
  const { options, backup } = await openS3();
  const { AWS_ACCESS_KEY_ID: _, AWS_SECRET_ACCESS_KEY: __, ...anonymous } = options.env;
  writeFileSync(
    anonymous.AWS_SHARED_CREDENTIALS_FILE,
    '[shop]\naws_access_key_id = key\naws_secret_access_key = secret\n',
  );
  const list = (env: Readonly<Record<string, string>>): Promise<Ended> =>
    run(['backup', 'list', TO], { env });
  expect(
    await Promise.all([
      list({ ...anonymous, AWS_PROFILE: 'shop' }),
      list(anonymous),
      list({ ...options.env, AWS_SECRET_ACCESS_KEY: 'wrong' }),
      backup('run', '--to', 's3://nowhere/shop'),
      backup('run', '--to', 's3://'),
      backup('run', '--to', 'gs://backups'),
      backup('restore', `${TO}/none.backup`, 'data'),
      list({ ...options.env, AWS_ENDPOINT_URL: options.env.AWS_ENDPOINT_URL.replace('http://', '') }),
    ]),
  ).toMatchObject([
    failure(0, 'There is no backup'),
    failure(2, 'AWS_ACCESS_KEY_ID'),
    failure(5, 'S3_DENIED'),
    failure(2, 'name of the bucket'),
    failure(2, 'names no bucket'),
    failure(2, 'gs:// is not supported'),
    failure(2, 'there is no file'),
    failure(2, 'AWS_ENDPOINT_URL must start with https://'),
  ]);
});
