import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { waitUntil } from '../../../../cluster/wait-until.ts';
import { alertmanager } from '../../../../src/apps/alerts/channels/alertmanager.ts';
import { email } from '../../../../src/apps/alerts/channels/email.ts';
import { type Message, messageOf } from '../../../../src/apps/alerts/message.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { Peer } from './peer.ts';

const BEGIN = messageOf(
  {
    id: 7,
    name: 'service-down',
    subject: 'web <b>',
    severity: 'critical',
    text: 'No instance of web <b> takes requests: "died" & gone.',
    sinceWallMs: Date.now() - 60_000,
  },
  'c1',
);
const END: Message = { ...BEGIN, id: 'c1-7-end', state: 'end', until: new Date().toISOString() };

const signal = (): AbortSignal => AbortSignal.timeout(10_000);

/** Retries the first message until the server responds. */
function sent(send: () => Promise<void>): Promise<true> {
  return waitUntil({ what: 'an answer of the server', timeoutMs: 30_000 }, () =>
    send().then(
      () => true as const,
      () => undefined,
    ),
  );
}

test('a real Alertmanager accepts an alert and its resolution', async () => {
  const directory = temporaryDirectory();
  const [port = 0] = await freePorts(1);
  const config = { route: { receiver: 'none' }, receivers: [{ name: 'none' }] };
  await writeFile(join(directory, 'config.yml'), JSON.stringify(config));
  {
    await using _ = new Peer('prometheus-alertmanager', [
      `--config.file=${directory}/config.yml`,
      `--storage.path=${directory}`,
      `--web.listen-address=127.0.0.1:${port}`,
      '--cluster.listen-address=',
    ]);
    const way = alertmanager(new URL(`http://127.0.0.1:${port}`));
    const open = async (): Promise<unknown> => (await fetch(`http://127.0.0.1:${port}/api/v2/alerts`)).json();
    await sent(() => way.send(BEGIN, signal()));
    expect(await open()).toMatchObject([
      {
        labels: { alertname: 'service-down', subject: 'web <b>', severity: 'critical' },
        annotations: { summary: BEGIN.text },
        startsAt: BEGIN.since,
      },
    ]);
    await way.refresh?.([BEGIN], signal());
    expect(await open()).toHaveLength(1);
    await way.send(END, signal());
    expect(await open()).toEqual([]);
  }
});

test('a real mail server accepts an alert, and a reply to it when the alert resolves', async () => {
  const [port = 0] = await freePorts(1);
  const handler = ['-c', 'aiosmtpd.handlers.Debugging', 'stdout'];
  await using server = new Peer('/usr/bin/python3', [
    '-u',
    '-m',
    'aiosmtpd',
    '-n',
    '-l',
    `127.0.0.1:${port}`,
    ...handler,
  ]);
  const way = email({
    server: `smtp://127.0.0.1:${port}`,
    from: 'kvorum@example.org',
    to: 'Ann <ann@example.org>',
  });
  await sent(() => way.send(BEGIN, signal()));
  await way.send(END, signal());
  const lines = await waitUntil({ what: 'the second mail', timeoutMs: 30_000 }, () => {
    const printed = server.output.split('\n');
    return printed.includes('In-Reply-To: <c1-7@kvorum>') ? printed : undefined;
  });
  expect(lines).toContain('To: Ann <ann@example.org>');
  expect(lines).toContain('Subject: [c1] Urgent: service-down web <b>');
  expect(lines).toContain('Message-ID: <c1-7@kvorum>');
  expect(lines).toContain(BEGIN.text);
});
