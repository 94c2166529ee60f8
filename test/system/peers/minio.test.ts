/** Continuous backup, pruning and restores against MinIO. */

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { expect, onTestFinished, test } from 'vitest';
import { run, start } from '../../cli/run-cli.ts';
import { openCluster } from '../../operations/backup/scheduler-fixture.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const TO = 's3://backups/my shop';

/** Starts a server with one bucket. Returns the variables that lead to it. */
async function startMinio(home: string): Promise<Record<string, string>> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const endpoint = `http://${address}`;
  const credentials = { accessKeyId: 'kvorum', secretAccessKey: 'test-secret' };
  const server = spawn('minio', ['server', '--address', address, join(home, 'objects')], {
    stdio: 'ignore',
    env: {
      PATH: process.env['PATH'],
      HOME: home,
      MINIO_ROOT_USER: credentials.accessKeyId,
      MINIO_ROOT_PASSWORD: credentials.secretAccessKey,
      MINIO_BROWSER: 'off',
      MINIO_UPDATE: 'off',
    },
  });
  const ended = once(server, 'exit');
  onTestFinished(async () => {
    server.kill('SIGKILL');
    await ended;
  });
  const s3 = new S3Client({
    endpoint,
    credentials,
    region: 'us-east-1',
    forcePathStyle: true,
    defaultsMode: 'standard',
  });
  onTestFinished(() => s3.destroy());
  await until('the bucket', () =>
    s3.send(new CreateBucketCommand({ Bucket: 'backups' })).catch(() => undefined),
  );
  return {
    AWS_ACCESS_KEY_ID: credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    AWS_ENDPOINT_URL: endpoint,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: join(home, 'config'),
    AWS_SHARED_CREDENTIALS_FILE: join(home, 'credentials'),
  };
}

test('MinIO takes a continuous backup with a multipart upload, and restores it before and after pruning', async () => {
  const { cluster, client } = await openCluster(1);
  const cwd = temporaryDirectory();
  const options = { endpoints: [cluster.address(1)], env: await startMinio(cwd), cwd };
  const backup = async (...words: readonly string[]): Promise<unknown> => {
    const ended = await run(['backup', ...words, '--json'], options);
    expect(ended).toMatchObject({ status: 0 });
    return JSON.parse(ended.stdout.split('\n')[0]!);
  };
  const putVerified = async (value: string): Promise<number> => {
    const { revision } = await client.kv.put('a', value);
    await until(
      'the check',
      () => (cluster.nodes.get(1)!.status().counts['verifiedToRevision'] ?? 0) >= revision,
    );
    return revision;
  };
  for (let count = 0; count < 20; count++) await client.kv.put(`k${count}`, randomBytes(1_000_000));
  const running = start(['backup', 'run', '--continuous', '--to', TO], options);
  await putVerified('first');
  const revision = await putVerified('second');
  await client.kv.delete('a');
  await backup('restore', TO, '--prefix=a', `--revision=${revision}`);
  expect((await client.kv.get('a'))?.text()).toBe('second');

  await backup('run', '--once', '--to', TO);
  const last = await client.kv.put('last', '');
  running.process.kill('SIGTERM');
  expect(await running.ended).toMatchObject({ status: 0, stderr: expect.not.stringContaining('gap') });
  const rules = ['--keep-log=0s', '--keep-daily=0', '--keep-weekly=0', '--keep-monthly=0'];
  expect(await backup('prune', '--yes', ...rules)).toMatchObject({ kept: 1 });
  await cluster.stop(1);
  expect(await backup('restore', TO, 'data', `--revision=${last.revision}`)).toMatchObject({
    revision: last.revision,
  });
  expect(await backup('drill', TO, '--latest', '--check')).toMatchObject({ keys: 22 });
});
