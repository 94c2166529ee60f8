import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, test } from 'vitest';
import { connect } from '../../../../../src/client/client.ts';
import { BackupsClient } from '../../../../../src/operations/backup/backups-client.ts';
import { freePorts } from '../../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { run, start } from '../../../run-cli.ts';

test('a site whose backup process never starts has its plan registered, and opens an alert', async () => {
  const [cwd, address] = [temporaryDirectory(), `127.0.0.1:${(await freePorts(1))[0]}`];
  writeFileSync(
    join(cwd, 'kvorum.yaml'),
    `hosts: ["${address}"]\ndir: data\nbackups: { to: unmounted, every: 6h }\n`,
  );
  const up = start(['up'], { cwd });
  try {
    await using client = connect(address, { timeoutMs: 60_000 });
    const plan = await until('the plan', async () => (await new BackupsClient(client).list()).plans[0]);
    expect(plan).toMatchObject({ plan: 'main', lateMs: 12 * 3_600_000 });
    const alert = await until('the alert', async () => (await client.alerts.list()).alerts[0]);
    expect(alert).toMatchObject({ name: 'program-restarts', subject: 'backups' });
  } finally {
    up.process.kill('SIGTERM');
    await up.ended;
  }
});

test('a reload encrypts to new recipients, and a clean stop ships the last write', async () => {
  const [cwd, to, address] = [
    temporaryDirectory(),
    temporaryDirectory(),
    `127.0.0.1:${(await freePorts(1))[0]}`,
  ];
  const backups = { to, continuous: true, 'recipients-file': 'recipients.txt' };
  writeFileSync(join(cwd, 'kvorum.yaml'), JSON.stringify({ hosts: [address], dir: 'data', backups }));
  const rotate = async (): Promise<void> => {
    const identity = await generateX25519Identity();
    writeFileSync(join(cwd, 'key'), identity, { mode: 0o600 });
    writeFileSync(join(cwd, 'recipients.txt'), await identityToRecipient(identity));
  };
  await rotate();
  const up = start(['up'], { cwd });
  let revision: number;
  try {
    await using client = connect(address, { timeoutMs: 60_000 });
    const based = (at: number) =>
      until('the full backup', async () => (await new BackupsClient(client).list()).logRanges?.[at]?.from);
    await based(0);
    await rotate();
    up.process.kill('SIGHUP');
    await based(1);
    ({ revision } = await client.kv.put('last', ''));
  } finally {
    up.process.kill('SIGTERM');
    await up.ended;
  }
  const restored = await run(
    ['backup', 'restore', to, 'restored', `--revision=${revision}`, '--identity=key'],
    { cwd },
  );
  expect(restored).toMatchObject({ status: 0 });
});
