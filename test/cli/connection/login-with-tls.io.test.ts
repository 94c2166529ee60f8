import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { setUp } from '../../client/fixture.ts';
import { CA } from '../../lib/tls/certificate-files.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { run } from '../run-cli.ts';

test('a node without TLS at the address of a login with TLS names the login, and logout helps', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const env = { XDG_CONFIG_HOME: temporaryDirectory() };
  const login = { user: 'ann', token: 'secret', endpoints, authorities: [CA.cert] };
  mkdirSync(join(env.XDG_CONFIG_HOME, 'kvorum'));
  writeFileSync(join(env.XDG_CONFIG_HOME, 'kvorum/logins.json'), JSON.stringify({ logins: [login] }));

  const { stderr } = await run(['put', 'a', '1'], { endpoints, env });
  expect(stderr).toContain('remove the login with `npx kvorum logout`');
  expect(stderr).not.toContain('--ca');
  expect(await run(['logout'], { endpoints, env })).toMatchObject({ status: 0 });
  expect(await run(['put', 'a', '1'], { endpoints, env })).toMatchObject({ status: 0 });
});
