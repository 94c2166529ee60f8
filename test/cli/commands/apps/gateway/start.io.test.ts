import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { metricsUrlOf } from '../../../../apps/gateway/proxy/gateway-fixture.ts';
import { requestSecurely, writeCertificate } from '../../../../lib/tls/certificate-files.ts';
import { GuardedCluster, tokenOf } from '../../../../node/guarded-cluster.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { PROGRAM, run, start } from '../../../run-cli.ts';

test('a gateway reports that the store is unavailable, and which configurations it accepts or rejects', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'gateway.yaml');
  await writeFile(file, 'shop: false\nroutes: [{ path: /a, to: a }]');
  const gateway = start(['gateway', '--port', '0', '--settings', file, '--notice', '1ms'], {
    endpoints: ['127.0.0.1:1'],
  });
  const says = (text: string): Promise<true> => until(`"${text}"`, () => gateway.stderr().includes(text));
  await says('gateway: this is short for `npx kvorum gateway start`');
  await says('gateway: the store is unavailable (');
  await writeFile(file, 'routes: [{ path: /a, too: a }]');
  await says('the newest cannot be applied. ');
  await says('routes[0].too, line 1: there is no such field; did you mean `to`?');
  await writeFile(file, 'shop: false\nroutes: [{ path: /a, to: a }, { path: /b, to: b }]');
  await says(`gateway: now using ${file}, with 2 routes`);
  gateway.process.kill('SIGTERM');
  expect(await gateway.ended).toMatchObject({ status: 0 });
});

test('a gateway that may not register reports that, and still reports an outage', async () => {
  await using guarded = await GuardedCluster.start(1, {
    edge: [{ machine: 'registry', may: 'read', from: '' }],
  });
  const keep = join(temporaryDirectory(), 'cache.json');
  const gateway = start(['gateway', '--host', '127.0.0.1', '--port', '0', '--keep', keep], {
    endpoints: [guarded.cluster.address(1)],
    env: { KVORUM_TOKEN: tokenOf('edge') },
  });
  await until('the denial', () => gateway.stderr().includes('may not write registry'));
  expect(gateway.stderr()).not.toContain('the store is unavailable');
  await guarded.cluster.stop(1);
  await until('the outage', () => gateway.stderr().includes('the store is unavailable'));
});

test.each(['| head -n 1', '> /dev/full'])(
  'a gateway continues after its log output breaks: %s',
  async (reader) => {
    const directory = temporaryDirectory();
    const file = join(directory, 'gateway.yaml');
    await writeFile(file, 'shop: false\nroutes: [{ path: /a, redirect: /b }]');
    const command = `echo $$ >&2; exec "$0" "$1" gateway --port 0 --settings ${file} --notice 1ms`;
    const shell = spawn(
      'sh',
      ['-c', `{ sh -c '${command}' "$0" "$1" 2>&3 ${reader}; } 3>&2`, process.execPath, PROGRAM],
      {
        env: { ...process.env, KVORUM_ENDPOINTS: '127.0.0.1:1' },
        stdio: ['ignore', 'ignore', 'pipe'],
      },
    );
    let stderr = '';
    shell.stderr.on('data', (data) => (stderr += String(data)));
    // The shell printed the gateway's pid first.
    onTestFinished(() => void process.kill(Number.parseInt(stderr, 10), 'SIGKILL'));
    const [, url = ''] = await until('the start', () => /routes on (\S+)\n/.exec(stderr) ?? undefined);
    await until('a line that is lost', async () => {
      await fetch(`${url}/a`, { redirect: 'manual' });
      const metrics = await (await fetch(`${await metricsUrlOf(url)}/metrics`)).text();
      return /^kvorum_gateway_log_lines_dropped_total [1-9]/m.test(metrics);
    });
    expect(stderr).toMatch(/stdout is not writable \((?:EPIPE|ENOSPC)\)/);
  },
);

test('a key that is missing from the environment is reported at startup', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'gateway.yaml');
  await writeFile(file, 'consumers: { billing: { key: env:BILLING_KEY } }');
  const gateway = start(['gateway', '--port', '0', '--settings', file, '--notice', '1ms'], {
    endpoints: ['127.0.0.1:1'],
  });
  const problem =
    'consumer billing cannot authenticate: BILLING_KEY is not set in the environment of this gateway';
  // The signal is handled only once the gateway is serving.
  await until('the start', () => gateway.stderr().includes('routes on http'));
  expect(gateway.stderr()).toContain(problem);
  const [, url = ''] = /routes on (\S+)\n/.exec(gateway.stderr()) ?? [];
  expect(await (await fetch(`${await metricsUrlOf(url)}/readyz?verbose`)).text()).toContain(
    `[-] ${problem}\n`,
  );
  gateway.process.kill('SIGTERM');
  expect(await gateway.ended).toMatchObject({ status: 0 });
});

test('a configuration file can be validated without a store', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'gateway.yaml');
  await writeFile(file, 'routes: [{ path: /a, to: a }]\nsamples: [{ request: GET /a, reaches: b }]');
  const plan = await run(['gateway', 'plan', file, '--no-store'], { endpoints: ['127.0.0.1:1'] });
  expect(plan.stdout).toBe('CHANGE  ROUTE  DETAIL\nadded   /a     a\n');
  expect([plan.status, plan.stderr]).toEqual([2, expect.stringContaining('GET /a must reach b, not a')]);
});

test('a mistyped command does not start a gateway', async () => {
  const { status, stderr } = await run(['gateway', 'aply', 'gateway.yaml']);
  expect([status, stderr]).toEqual([2, expect.stringContaining('Did you mean apply?')]);
  expect((await run(['gateway', '--port', '70000'])).stderr).toContain('a whole number from 0 to 65535');
});

test("gateway top rejects a URL that is not a gateway's", async () => {
  const server = createServer((_, response) => response.end('{}')).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  expect(await run(['gateway', 'top', '--once', '--url', `127.0.0.1:${port}`])).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('does not serve gateway traffic statistics'),
  });
});

test('a gateway serves HTTPS with the files that its flags name', async () => {
  const directory = temporaryDirectory();
  const at = (name: string): string => join(directory, name);
  await writeFile(at('gateway.yaml'), 'shop: false');
  const { cert, key } = writeCertificate(directory, 'localhost', { hosts: ['localhost'] });
  const flags = ['gateway', 'start', '--port', '0', '--http-port', '0', '--settings', at('gateway.yaml')];
  const gateway = start([...flags, '--notice', '1ms', '--tls-cert', cert, '--tls-key', key], {
    endpoints: ['127.0.0.1:1'],
  });
  const [, port = ''] = await until(
    'the start',
    () => /routes on https:\/\/127\.0\.0\.1:(\d+)\n/.exec(gateway.stderr()) ?? undefined,
  );
  expect(await requestSecurely(port, 'localhost', { path: '/readyz' })).toMatchObject({ body: 'ok\n' });
  gateway.process.kill('SIGTERM');
  expect(await gateway.ended).toMatchObject({ status: 0 });

  const alone = await run([...flags, '--tls-cert', cert], { endpoints: ['127.0.0.1:1'] });
  expect(alone).toMatchObject({ status: 2, stderr: expect.stringContaining('without its private key') });
});
