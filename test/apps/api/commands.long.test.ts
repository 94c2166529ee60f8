/** The HTTP API as `kvorum dev` and `kvorum up` start it. */

import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { createAuthority } from '../../../src/lib/x509/issue-certificate.ts';
import { run, start } from '../../cli/run-cli.ts';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/until.ts';
import { createGuideProject, guideBlock } from './guide-project.ts';

test('`dev --api` serves the definitions while its command runs', async () => {
  const [port, api] = await freePorts(2);
  const script = `fetch('http://127.0.0.1:${api}/v1/collections/users/documents', {
    method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"email":"x"}',
  }).then((response) => response.text()).then(console.log)`;
  const flags = `--port ${port} --dashboard-port 0 --api app.mjs --api-port ${api}`.split(' ');
  const { ended } = start(['dev', ...flags, '--', process.execPath, '--eval', script], {
    cwd: createGuideProject(),
  });
  expect(await ended).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('"pointer":"/email"'),
    stderr: expect.stringContaining('HTTP API: '),
  });
});

test("a site serves it with TLS and by the guide's route, and never lends its certificate", async () => {
  const cwd = createGuideProject();
  const [node, api = 0, gateway = 0] = await freePorts(3);
  const { cert: ca, key } = createAuthority({ name: 'site' });
  const site = `hosts: ["127.0.0.1:${node}"]\ndir: data\nca: ca.pem\nca-key: ca-key.pem\nnames: [data.example.com]
api: { definitions: app.mjs, port: ${api} }\ngateway: { port: ${gateway} }\n`;
  const files = {
    'ca.pem': ca,
    'ca-key.pem': key,
    'kvorum.yaml': site,
    'routes.yaml': guideBlock('keepSlashes'),
  };
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(cwd, name), content, { mode: 0o600 });
  const send = (port: number, what: string, token?: string, body?: string) =>
    new Promise<string>((resolve) => {
      const [method, path] = what.split(' ');
      const headers = { host: 'data.example.com', ...(token && { authorization: `Bearer ${token}` }) };
      request({ host: '127.0.0.1', port, method, path, headers, ca, agent: false }, (response) =>
        resolve(text(response).then((content) => `${response.statusCode} ${content}`)),
      )
        .on('error', (error) => resolve(error.message))
        .end(body);
    });
  const up = start(['up'], { cwd });
  try {
    await until('the API', async () => (await send(api, 'GET /readyz')).startsWith('200'));
    const endpoints = [`127.0.0.1:${node}`];
    expect(
      await run(['gateway', 'apply', 'routes.yaml', '--ca', 'ca.pem', '--yes'], { cwd, endpoints }),
    ).toMatchObject({ status: 0 });
    await using client = connect(endpoints, {
      tls: { ca: readFileSync(join(cwd, 'ca.pem')) },
      timeoutMs: 60_000,
    });
    for (const user of ['site', 'ann']) await client.auth.addUser(user, { roles: ['admin'] });
    const { token } = (await client.auth.createToken('ann')) as { token: string };
    expect(await client.auth.setMode('on')).toMatchObject({ kind: 'done' });

    await expect
      .poll(() => send(gateway, 'PUT /data/v1/keys/a//b%2Fc/', token, '{"value":"v"}'))
      .toMatch(/^200/);
    expect(await send(api, 'GET /v1/keys', token)).toContain('"key":"a//b/c/"');
    expect(await send(gateway, 'POST /data/v1/jobs/bill/receive', token, '{"waitMs":16000}')).toBe(
      '200 {"jobs":[]}\n',
    );
    expect(await send(api, 'GET /v1/keys')).toMatch(/^401/);
    expect(await send(api, 'GET /metrics')).toContain('/v1/keys/{key}');
  } finally {
    up.process.kill('SIGTERM');
    await up.ended;
  }
});
