import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { setUp } from '../../../../client/fixture.ts';
import { freePorts } from '../../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { readPage } from '../../../../system/manual/pages.ts';
import { run, start } from '../../../run-cli.ts';

/** An application that cannot be changed, and knows nothing about the store. */
const APP = `
require('node:http').createServer((request, response) => response.end('found by ' + request.url))
  .listen(Number(process.argv[2]), '127.0.0.1');
`;

/** Reads the three steps of the manual: two commands, and the file between them. */
function readSteps(): Readonly<Record<'register' | 'settings' | 'apply', string>> {
  const page = readPage('src/docs/start/service-behind-the-gateway.md');
  const [, register = ''] = /`npx kvorum (run --service search [^`]+)`/.exec(page) ?? [];
  const [, settings = ''] = /^```yaml\n([\s\S]*?)^```$/m.exec(page) ?? [];
  const [, apply = ''] = /^npx kvorum (gateway apply \S+)/m.exec(page) ?? [];
  return { register, settings, apply };
}

test("the manual's three steps put a custom service behind the gateway", async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const cwd = temporaryDirectory();
  await until('the version of this release', async () => {
    const { clusterVersion, protocol } = await client.status(endpoints[0]!);
    return clusterVersion === protocol;
  });
  const gateway = start(['gateway', '--port', '0', '--json', '--log', 'off', '--notice', '1ms'], {
    endpoints,
    cwd,
  });
  const { url } = await until('the gateway', () =>
    gateway.stdout() === '' ? undefined : (JSON.parse(gateway.stdout()) as { readonly url: string }),
  );
  const { register, settings, apply } = readSteps();

  const port = String((await freePorts(1))[0]);
  await writeFile(join(cwd, 'app.js'), APP);
  const service = start([...register.replace('3000', port).split(' '), port], { endpoints, cwd });
  await writeFile(join(cwd, 'gateway.yaml'), settings);
  expect(await run(apply.split(' '), { endpoints, cwd })).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/revision 1 is live\n1 of 1 gateways/),
  });

  const body = await until('the service', async () => {
    const response = await fetch(`${url}/search/shoes`);
    const text = await response.text();
    return response.ok ? text : undefined;
  });
  expect(body).toBe('found by /search/shoes');
  for (const { process: child } of [service, gateway]) child.kill('SIGTERM');
  expect((await gateway.ended).status).toBe(0);
  await service.ended;
});
