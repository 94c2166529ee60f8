import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runPython } from '../consul/run-python.ts';
import { Browser } from '../dashboard/browser.ts';
import { ChangingServices } from './changing-services.ts';
import { ECHO_DEFINITION } from './instances.ts';

let services: ChangingServices;
beforeAll(async () => {
  services = await ChangingServices.open();
});
afterAll(() => services[Symbol.asyncDispose]());

/** Runs a program until it exits, and returns its output. */
async function run(program: string, ...words: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, words)).stdout;
}

/** Runs curl, and returns the HTTP version and status of each response. */
async function curl(...words: readonly string[]): Promise<readonly string[]> {
  const quiet = ['--silent', '--show-error', '--noproxy', '*', '--cacert', services.ca];
  return (await run('curl', ...quiet, '--write-out', '%{http_version} %{http_code}\n', ...words))
    .trim()
    .split('\n');
}

test('curl gets 200 responses over one connection', async () => {
  const options = ['--parallel', '--parallel-max', '50', '--output', '/dev/null'];
  const url = `https://${services.host}/web/picture?[1-200]`;
  expect(await curl('--http2', ...options, url)).toEqual(Array(200).fill('2 200'));
});

test.each([
  ['over TLS', 'https', '--http2'],
  ['without TLS', 'http', '--http2-prior-knowledge'],
])(
  'curl uploads and downloads over HTTP/2 %s, even if the response comes early',
  async (_, scheme, protocol) => {
    const url = `${scheme}://${services.host}/web`;
    const [sent, received] = [join(services.directory, 'sent'), join(services.directory, 'received')];
    writeFileSync(sent, randomBytes(5_000_000));
    expect(await curl(protocol, '--data-binary', `@${sent}`, '--output', received, url)).toEqual(['2 200']);
    expect(readFileSync(received).equals(readFileSync(sent))).toBe(true);
    const refused = ['--upload-file', sent, '--output', received, `${url}/refusal`];
    expect(await curl(protocol, ...refused)).toEqual(['2 403']);
    expect(readFileSync(received, 'utf8')).toBe('no');
  },
);

test('chromium loads 200 images while the page listens to eight event streams', async () => {
  const { replaced } = services.web;
  await using browser = await Browser.open();
  await browser.send('Security.setIgnoreCertificateErrors', { ignore: true });
  await browser.goTo(`https://${services.host}/web/page`);
  const pictures = await browser.evaluate(`(async () => {
    if (document.readyState !== 'complete') await new Promise((resolve) => addEventListener('load', resolve));
    return [...document.images].filter(({ naturalWidth }) => naturalWidth > 0).length;
  })()`);
  expect(pictures).toBe(200);
  const protocols = `[...new Set(performance.getEntriesByType('resource')
    .filter(({ name }) => name.startsWith('https')).map(({ nextHopProtocol }) => nextHopProtocol))]`;
  expect(await browser.evaluate(protocols)).toEqual(['h2']);
  // Browsers open a separate HTTP/1.1 connection for a WebSocket.
  const greeting = `new Promise((resolve, reject) => {
    const socket = new WebSocket('wss://' + location.host + '/web/socket');
    socket.onmessage = ({ data }) => resolve(data);
    socket.onerror = () => reject(new Error('no WebSocket'));
  })`;
  expect(await browser.evaluate(greeting)).toBe('hello');
  // An event stream closes with its instance, and the browser reopens it at another instance.
  await browser.evaluate(`(async () => {
    while (heard.some(({ size }) => size < 2)) await fetch('again');
  })()`);
  expect(services.web.replaced).toBeGreaterThan(replaced);
});

test('h2load sees no failure while instances crash', async () => {
  const { replaced } = services.crashing;
  const url = `https://${services.host}/crashing/x`;
  const output = await run('h2load', '-n', '5000', '-c', '4', '-m', '25', url);
  expect(output).toContain('5000 succeeded, 0 failed, 0 errored, 0 timeout');
  expect(output).toContain('status codes: 5000 2xx');
  expect(services.crashing.replaced).toBeGreaterThan(replaced);
});

test('grpcurl makes unary and bidirectional streaming calls', async () => {
  writeFileSync(join(services.directory, 'echo.proto'), ECHO_DEFINITION);
  const definition = ['-import-path', services.directory, '-proto', 'echo.proto'];
  const words = Array.from({ length: 100 }, (_, at) => JSON.stringify({ text: `wörd ${at}` }));
  const call = async (...options: readonly string[]): Promise<unknown> =>
    (await run('grpcurl', '-format', 'json', ...definition, ...options)).replaceAll(/\s+/g, ' ').trim();
  for (const security of [['-plaintext'], ['-cacert', services.ca]]) {
    const data = ['-d', words.join('')];
    expect(await call(...security, '-d', words[0] ?? '', services.host, 'echo.Echo/Say')).toBe(
      '{ "text": "wörd 0" }',
    );
    expect(await call(...security, ...data, services.host, 'echo.Echo/Talk')).toBe(
      words.map((word) => word.replace('{', '{ ').replace(':', ': ').replace('}', ' }')).join(' '),
    );
  }
});

const PYTHON = `
import concurrent.futures, grpc, itertools, sys
host, ca = sys.argv[1:]
options = [('grpc.enable_http_proxy', 0)]
words = [b'%d' % number for number in range(100)]
for channel in [
    grpc.insecure_channel(host, options),
    grpc.secure_channel(host, grpc.ssl_channel_credentials(open(ca, 'rb').read()), options),
]:
    say = channel.unary_unary('/echo.Echo/Say')
    talk = channel.stream_stream('/echo.Echo/Talk')
    refuse = channel.stream_stream('/echo.Echo/Refuse')
    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        assert list(pool.map(say, words * 5)) == words * 5
        for heard in pool.map(lambda _: list(talk(iter(words))), range(10)):
            assert heard == words, heard
        for _ in range(20):
            try:
                raise Exception(list(refuse(itertools.repeat(b'x' * 10000))))
            except grpc.RpcError as error:
                assert (error.code(), error.details()) == (grpc.StatusCode.PERMISSION_DENIED, 'not you'), error
    channel.close()
`;

test('no call of a Python client fails while the instances are replaced', async () => {
  const { replaced } = services.echo;
  await runPython(PYTHON, services.host, services.ca);
  expect(services.echo.replaced).toBeGreaterThan(replaced);
});
