import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { GATEWAY_NAME } from '../../../../../src/service/gateway-name.ts';
import { startGateway } from '../../../../apps/gateway/proxy/gateway-fixture.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { run } from '../../../run-cli.ts';
import { createSettingsFixture } from './settings-fixture.ts';

test("explain shows the gateway's response to a request, and the reason", async () => {
  const { gateway, write } = await createSettingsFixture();
  const file = await write(`routes:
  - { path: /a/*, method: GET, to: a }
  - { path: /old, redirect: /a/new }
  - { host: a.example, to: b }
services: { a: { urls: http://127.0.0.1:1 } }
`);
  const explain = async (...args: readonly string[]): Promise<readonly unknown[]> => {
    const { status, stdout, stderr } = await gateway('explain', ...args, '--file', file);
    return [status, `${stdout}${stderr}`];
  };
  expect([
    await explain('/a/1'),
    await explain('GET', '/old'),
    await explain('POST', '/a/1'),
    await explain('GET', '/b'),
    await explain('GET', '/a/b%2Fc'),
    await explain('GET', '/a/%00'),
    await explain('GET'),
  ]).toMatchInlineSnapshot(`
    [
      [
        0,
        "RULE     VALUE
    route    GET /a/*
    to       a
    auth     none
    timeout  15s
    instances that take requests: http://127.0.0.1:1
    ",
      ],
      [
        0,
        "RULE   VALUE
    route  /old
    to     redirect to /a/new
    auth   none
    ",
      ],
      [
        1,
        "error: no route matches POST /a/1, so the gateway responds with 404; GET /a/* would match with the method GET (NOT_FOUND)
    ",
      ],
      [
        1,
        "error: no route matches GET /b, so the gateway responds with 404; a.example/* would match for the host a.example (NOT_FOUND)
    ",
      ],
      [
        2,
        "error: the gateway responds with 400: GET /a/* does not allow escaped slashes (REQUEST_REFUSED)
    Set \`allowEncodedSlashes\` if it should.
    ",
      ],
      [
        2,
        "error: the gateway responds with 400: the path contains a null byte (REQUEST_REFUSED)
    ",
      ],
      [
        2,
        "error: GET is not a path that starts with a slash (BAD_USAGE)
    Add --help to see how the command is used.
    ",
      ],
    ]
  `);
  const other = await write('routes: [{ path: /a/*, to: a }]\n');
  const unknown = await gateway('explain', '/zebra', '--file', other);
  expect(unknown.stderr).toContain(
    '\nAdd one to the configuration, such as `{ path: /search/*, to: search }`',
  );
});

test("explain covers the gateway's built-in pages and missing versions", async () => {
  const { gateway, write } = await createSettingsFixture();
  const file = await write(`routes:
  - { path: /r/*, to: r, version: '1' }
  - { path: /r/*, to: r, version: '2' }
  - { path: /docs, to: wiki }
`);
  const explain = async (...args: readonly string[]): Promise<string> => {
    const { stdout, stderr } = await gateway('explain', ...args, '--file', file);
    return `${stdout}${stderr}`;
  };
  expect(await explain('/readyz')).toBe('RULE  VALUE\nto    the gateway itself\n');
  expect(JSON.parse(await explain('/openapi.json', '--json'))).toMatchObject({ route: 'none' });
  expect(await explain('/docs')).toContain('wiki');
  expect(await explain('/r/1', '--header', 'api-version: 3')).toContain(
    '404; /r/* would match without the header api-version',
  );
});

test('a request can be explained from a file without a store', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'gateway.yaml');
  await writeFile(file, 'routes: [{ path: /a/*, to: a }]');
  const args = ['gateway', 'explain', '/a/1', '--timeout', '500ms'];
  const options = { endpoints: ['127.0.0.1:1'] };
  expect(await run([...args, '--file', file], options)).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('route    /a/*'),
    stderr: expect.stringContaining('the store is not responding, so the instances are unknown\n'),
  });
  expect(await run(args, options)).toMatchObject({ status: 3 });
});

test("explain shows the rewritten path and the gateways' timeout", async () => {
  const { client, gateway, write } = await createSettingsFixture();
  const file = await write('routes: [{ path: /a/*, to: a, rewrite: /b/*, forwardAuth: { to: auth } }]\n');
  await startGateway({ services: {} }, { client, limits: { responseMs: 60_000 } });
  await until('the gateway', async () => (await client.registry.lookup(GATEWAY_NAME)).length === 1);
  expect(JSON.parse((await gateway('explain', '/a/1?x', '--file', file, '--json')).stdout)).toMatchObject({
    rules: { timeout: '1m', rewritten: '/b/1?x', forwardAuth: 'auth / within 5s' },
  });
});
