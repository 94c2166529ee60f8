/** The `age` program and Kvorum open each other's encrypted backups. */

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../cli/run-cli.ts';
import { openCluster } from '../../operations/backup/scheduler-fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test('age decrypts a backup with the key of each recipient, and Kvorum restores what age encrypts', async () => {
  const { cluster, client } = await openCluster(1);
  const value = randomBytes(150_000).toString('hex');
  await client.kv.put('large', value);
  const cwd = temporaryDirectory();
  const options = { endpoints: [cluster.address(1)], cwd };
  const output = (program: string, args: readonly string[], input?: Uint8Array): Buffer =>
    execFileSync(program, args, { cwd, stdio: 'pipe', ...(input && { input }) });
  const keys = ['ann.key', 'bob.key'];
  for (const key of keys) output('age-keygen', ['-o', key]);
  writeFileSync(
    join(cwd, 'recipients.txt'),
    Buffer.concat(keys.map((key) => output('age-keygen', ['-y', key]))),
  );

  const saved = await run(['backup', 'save', '-', '--recipients-file', 'recipients.txt'], options);
  expect(saved).toMatchObject({ status: 0, stderr: expect.stringMatching(/^saved and encrypted/) });
  const ours = Buffer.from(saved.stdout, 'latin1');
  const plain = output('age', ['--decrypt', '--identity', 'ann.key'], ours);
  expect(output('age', ['--decrypt', '--identity', 'bob.key'], ours).equals(plain)).toBe(true);
  expect(await run(['backup', 'verify', '-'], { input: plain })).toMatchObject({ status: 0 });

  const theirs = output('age', ['--recipients-file', 'recipients.txt'], plain);
  const verified = await run(['backup', 'verify', '-', '--identity', 'ann.key'], { cwd, input: theirs });
  expect(verified).toMatchObject({ status: 0 });
  writeFileSync(join(cwd, 'theirs.age'), theirs);
  await client.kv.delete('large');
  const restore = ['backup', 'restore', 'theirs.age', '--prefix', 'large', '--identity', 'bob.key'];
  expect(await run(restore, options)).toMatchObject({ status: 0 });
  expect((await run(['get', 'large'], options)).stdout.trim()).toBe(value);
});

test('age opens a secret, and Kvorum opens one from age, each with a key of the other', async () => {
  const { cluster } = await openCluster(1);
  const cwd = temporaryDirectory();
  const output = (program: string, args: readonly string[], input: Uint8Array | string = ''): Buffer =>
    execFileSync(program, args, { cwd, stdio: 'pipe', input });
  const kvorum = async (line: string, input: Uint8Array | string = ''): Promise<string> => {
    const env = { KVORUM_IDENTITY_FILE: join(cwd, 'theirs.key') };
    const ended = await run(line.split(' '), { endpoints: [cluster.address(1)], cwd, env, input });
    expect(ended, `for ${line}`).toMatchObject({ status: 0 });
    return ended.stdout;
  };
  output('age-keygen', ['-o', 'theirs.key']);
  const recipients = [
    output('age-keygen', ['-y', 'theirs.key']).toString(),
    await kvorum('secret keygen ours.key'),
  ].map((text) => text.trim());
  await kvorum(`secret protect s/ ${recipients.join(' ')}`);
  const ours = Buffer.from(await kvorum('secret encrypt s/a', 'one'), 'latin1');
  expect(output('age', ['--decrypt', '--identity', 'ours.key'], ours).toString()).toBe('one');
  await kvorum(
    'put s/a -',
    output(
      'age',
      recipients.flatMap((each) => ['-r', each]),
      'two',
    ),
  );
  expect(await kvorum('get s/a')).toBe('two');
});
