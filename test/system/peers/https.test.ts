import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { startGateway, startInstance } from '../../apps/gateway/proxy/gateway-fixture.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { codeBlocks } from '../manual/pages.ts';
import { inDirectory, type ProxyProgram } from './external-proxy.ts';

const HOST = 'shop.example.com';
const PROGRAM: ProxyProgram = 'nginx';

/** Starts nginx as the manual shows, with a self-signed certificate. Returns what a client needs to connect. */
async function startNginx(gateway: string): Promise<{ readonly port: number; readonly ca: string }> {
  const directory = temporaryDirectory();
  const [certificate, key] = [join(directory, 'cert.pem'), join(directory, 'cert.key')];
  const subject = ['-subj', `/CN=${HOST}`, '-addext', `subjectAltName=DNS:${HOST}`];
  const make = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '2', ...subject];
  await promisify(execFile)('openssl', [...make, '-keyout', key, '-out', certificate]);
  const [port = 0] = await freePorts(1);
  const shown = codeBlocks('src/docs/gateway/tls.md').find(({ language }) => language === PROGRAM);
  const settings = (shown?.text ?? '')
    .replace('listen 443 ssl', `listen 127.0.0.1:${port} ssl`)
    .replace('http://127.0.0.1:8080', gateway)
    .replace(`/etc/ssl/${HOST}.pem`, certificate)
    .replace(`/etc/ssl/${HOST}.key`, key);
  const file = join(directory, 'main');
  await writeFile(file, inDirectory(settings));
  const nginx = spawn(PROGRAM, ['-p', directory, '-e', 'stderr', '-c', file], { stdio: 'ignore' });
  const ended = once(nginx, 'exit');
  onTestFinished(async () => {
    nginx.kill('SIGTERM');
    await ended;
  });
  return { port, ca: await readFile(certificate, 'utf8') };
}

test("nginx with the manual's configuration serves a gateway over HTTPS", async () => {
  const service = await startInstance(
    ({ headers }, response) => response.end(JSON.stringify(headers)),
    (server) => {
      new WebSocketServer({ server }).on('connection', (socket) => socket.send('hello'));
    },
  );
  const gateway = await startGateway({ services: { a: [service] }, trustedProxies: ['127.0.0.1'] });
  const { port, ca } = await startNginx(gateway.url);
  const options = { ca, servername: HOST, headers: { host: HOST }, agent: false } as const;
  const ask = async (path: string): Promise<readonly [status: number | undefined, body: string]> => {
    const [response] = (await once(get({ ...options, host: '127.0.0.1', port, path }), 'response')) as [
      IncomingMessage,
    ];
    return [response.statusCode, await text(response)];
  };
  const [, body] = await until('nginx', () => ask('/a').catch(() => undefined));
  expect(JSON.parse(body)).toMatchObject({
    host: HOST,
    'x-forwarded-proto': 'https',
    'x-forwarded-host': HOST,
  });
  expect((await ask('/metrics'))[0]).toBe(404);
  const socket = new WebSocket(`wss://127.0.0.1:${port}/a`, options);
  const [greeting] = await once(socket, 'message');
  expect(String(greeting)).toBe('hello');
  socket.terminate();
});
