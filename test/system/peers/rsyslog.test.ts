import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ProcessLog } from '../../../cluster/site/process-log.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { codeBlocks } from '../manual/pages.ts';

const TIMEOUT_MS = 60_000;

/** Starts a server that stores the lines that it receives. */
async function startReceiver(): Promise<{ readonly port: number; readonly text: () => string }> {
  let text = '';
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.setEncoding('utf8').on('data', (part: string) => (text += part));
    onTestFinished(() => void socket.destroy());
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return { port: (server.address() as AddressInfo).port, text: () => text };
}

test(
  'rsyslog forwards the logs with the configuration from the manual',
  { timeout: 2 * TIMEOUT_MS },
  async () => {
    const directory = temporaryDirectory();
    const receiver = await startReceiver();
    const logs = join(directory, 'logs');
    const errors = join(directory, 'errors.log');
    await mkdir(logs);
    const shown =
      codeBlocks('src/docs/operations/logging-and-audit.md').find(({ language }) => language === 'rsyslog')
        ?.text ?? '';
    const settings = shown
      .replace('/var/lib/kvorum/logs', logs)
      .replace('/var/log/kvorum-errors.log', errors)
      .replace('logs.example.com', '127.0.0.1')
      .replace('5140', String(receiver.port));
    const file = join(directory, 'rsyslog.conf');
    await writeFile(
      file,
      `global(workDirectory="${directory}" localHostname="here" net.enableDNS="off")\n${settings}`,
    );
    const words = ['-n', '-f', file, '-i', join(directory, 'pid')];
    const rsyslog = spawn('/usr/sbin/rsyslogd', words, { stdio: 'inherit' });
    const ended = once(rsyslog, 'exit');
    onTestFinished(async () => {
      rsyslog.kill();
      await ended;
    });

    const log = new ProcessLog(join(logs, 'gateway.log'), 'gateway');
    const output = log.input();
    output('gateway: 6 routes on http://127.0.0.1:8080\n');
    output('{"time":"2026-01-31T12:00:00.000Z","level":"error","event":"request","requestId":"r1"}\n');
    await log.close();
    await until('both lines', () =>
      Promise.resolve(receiver.text().split('\n').length > 2 ? true : undefined),
    );
    expect(receiver.text()).toBe(await readFile(join(logs, 'gateway.log'), 'utf8'));
    await appendFile(join(logs, 'gateway.log'), 'no JSON\n');
    const errorLine = await until('the error', () => readFile(errors, 'utf8').catch(() => undefined));
    expect(JSON.parse(errorLine)).toMatchObject({ program: 'gateway', level: 'error', requestId: 'r1' });
    await until('the other line', () =>
      Promise.resolve(receiver.text().endsWith('no JSON\n') ? true : undefined),
    );
  },
);
