/** An encrypted cluster of real processes that starts with a CA, and adds nodes with join tokens. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run, type RunOptions } from '../../cli/run-cli.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { LoneNode } from './lone-node.ts';

test('the first node creates its own certificate, and the next node gets one with a token', async () => {
  const directory = temporaryDirectory();
  const path = (name: string): string => join(directory, name);
  const [first = 0, second = 0] = await freePorts(2);
  const address = `127.0.0.1:${first}`;
  const options: RunOptions = { cwd: directory, endpoints: [address], env: { KVORUM_CA: path('ca.pem') } };
  const kvorum = (line: string): ReturnType<typeof run> => run(line.split(' '), options);

  expect(await kvorum('cert ca')).toMatchObject({ status: 0 });
  const authority = ['--tls-ca', path('ca.pem'), '--ca-key', path('ca-key.pem')];
  const founder = ['--id', '1', '--cluster-id', 'demo', '--members', `1=${address}`, '--dir', path('n1')];
  await using _ = new LoneNode([...founder, ...authority]);
  const invited = await kvorum('member invite --timeout 60s');
  expect(invited).toMatchObject({ status: 0 });
  writeFileSync(path('join.token'), invited.stdout);
  const token = ['--token-file', path('join.token')];
  const nodeFlags = ['--port', String(second), '--dir', path('n2')];
  await using joined = new LoneNode(['--join', address, ...token, ...nodeFlags]);
  await until('the new node votes', async () => {
    const { stdout } = await kvorum('member list');
    return /^n2 +voter/m.test(stdout) || undefined;
  });
  expect(joined.isRunning).toBe(true);
});
