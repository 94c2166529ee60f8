import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { checkSettings } from '../../../src/routing/checking/check-settings.ts';
import { compileSettings } from '../../../src/routing/routes/compile-settings.ts';
import {
  ChangingSettings,
  PlainClient,
  startGateway,
  startInstance,
} from '../../apps/gateway/proxy/gateway-fixture.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const run = promisify(execFile);
const REQUEST = 'GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n';
const HEADER = 'PROXY TCP6 2001:DB8:0::1 ::1 1000 443\r\n';

/** Starts a gateway with a certificate, whose service responds with the client's address. Returns its port. */
async function start(sender: string): Promise<string> {
  const directory = temporaryDirectory();
  const [cert, key] = [join(directory, 'cert.pem'), join(directory, 'cert.key')];
  const make =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -addext subjectAltName=DNS:a';
  await run('openssl', [...make.split(' '), '-keyout', key, '-out', cert]);
  const url = await startInstance(({ headers }, response) => response.end(headers['x-forwarded-for']));
  const settings = {
    routes: [{ to: 'a' }],
    services: { a: { urls: [url] } },
    https: { certificates: [{ cert, key }], redirect: false },
    proxyProtocol: [sender],
  };
  const source = new ChangingSettings({ services: {} });
  source.table = compileSettings(checkSettings(settings, 'test'), { revision: 0 });
  return new URL((await startGateway(source)).url).port;
}

test.each(['send-proxy', 'send-proxy-v2'])(
  'behind HAProxy with %s, services see the client',
  async (option) => {
    const gateway = await start('127.0.0.1');
    const [port = 0] = await freePorts(1);
    const file = join(temporaryDirectory(), 'haproxy.cfg');
    const lines = [
      'listen front',
      'mode tcp',
      `bind 127.0.0.1:${port}`,
      'tcp-request session set-src ipv4(203.0.113.7)',
      'option httpchk GET /readyz',
      'option log-health-checks',
      'log stderr format raw daemon',
      `server gateway 127.0.0.1:${gateway} ${option} check inter 200ms`,
    ];
    await writeFile(file, `${lines.join('\n')}\n`);
    const haproxy = spawn('haproxy', ['-db', '-n', '100', '-f', file], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const ended = once(haproxy, 'exit');
    onTestFinished(async () => {
      haproxy.kill('SIGKILL');
      await ended;
    });
    let log = '';
    haproxy.stderr.on('data', (bytes: Buffer) => (log += bytes.toString()));
    // In version 2, HAProxy's health checks use the LOCAL command.
    await until('a passed health check', () => log.includes('succeeded, reason: Layer7 check passed'));
    const curl = async (scheme: string, path: string, version: string): Promise<string> =>
      (await run('curl', ['-sk', '--noproxy', '*', version, `${scheme}://127.0.0.1:${port}${path}`])).stdout;
    expect(await curl('http', '/', '--http1.1')).toBe('203.0.113.7');
    expect(await curl('http', '/', '--http2-prior-knowledge')).toBe('203.0.113.7');
    expect(await curl('https', '/', '--http1.1')).toBe('203.0.113.7');
    expect(await curl('https', '/', '--http2')).toBe('203.0.113.7');
    // The metrics are for internal clients only, so this request is forwarded.
    expect(await curl('https', '/metrics', '--http2')).toBe('203.0.113.7');
  },
);

test('a listed load balancer must send a valid header, and nobody else can', async () => {
  const [listed, other] = await Promise.all([start('127.0.0.0/8'), start('192.0.2.1')]);
  expect(await ask(listed, HEADER + REQUEST)).toMatch(/\r\n2001:db8::1$/);
  expect(await ask(listed, `PROXY UNKNOWN\r\n${REQUEST}`)).toMatch(/\r\nunknown$/);
  expect(await ask(listed, REQUEST)).toBe('');
  expect(await ask(listed, `PROXY TCP4 1.2.3 1.2.3.4 1 1\r\n${REQUEST}`)).toBe('');
  expect(await ask(listed, `PROXY ${'x'.repeat(200)}`)).toBe('');
  expect(await ask(other, HEADER + REQUEST)).toMatch(/^HTTP\/1\.1 400 /);
});

function ask(port: string, text: string): Promise<string> {
  return new PlainClient(`http://127.0.0.1:${port}`).send(text).untilClosed();
}
