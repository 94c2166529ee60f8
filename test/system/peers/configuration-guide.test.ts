/** Follows the guide to configuration with its own commands, a git checkout and a real nginx. */

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { setUpNode } from '../../cli/set-up-node.ts';
import { freePorts } from '../../support/free-ports.ts';
import { probe } from '../../support/probe.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { shellIn } from '../manual/shell-in.ts';

const PAGE = 'src/docs/guides/configuration.md';

/** Starts nginx, and makes the command `nginx` in the directory's `bin` control it. Returns its URL. */
async function startNginx(directory: string): Promise<string> {
  const [port] = await freePorts(1);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path temp;`);
  const server = `server { listen 127.0.0.1:${port}; location / { return 404; } include kvorum.d/*.conf; }`;
  writeFileSync(
    join(directory, 'nginx.conf'),
    `pid nginx.pid; events {} http { access_log off; ${paths.join(' ')} ${server} }`,
  );
  const command = join(directory, 'bin', 'nginx');
  writeFileSync(command, `#!/bin/sh\nexec /usr/sbin/nginx -p '${directory}' -c nginx.conf -e stderr "$@"\n`, {
    mode: 0o700,
  });
  const nginx = spawn(command, ['-g', 'daemon off;'], { stdio: 'ignore' });
  const exited = once(nginx, 'exit');
  onTestFinished(async () => {
    if (nginx.kill()) await exited;
  });
  const url = `http://127.0.0.1:${port}/mode`;
  await until('nginx', () =>
    probe(url).then(
      () => true,
      () => false,
    ),
  );
  return url;
}

test('the guide leads from a checkout to a reloaded nginx, and back from a bad change', async () => {
  const { cluster, client } = await setUpNode();
  const cwd = temporaryDirectory();
  const type = shellIn(cwd, { KVORUM_ENDPOINTS: cluster.endpoints.join() });
  const url = await startNginx(cwd);
  const untilServed = (mode: string) =>
    until(`the mode ${mode}`, async () => (await (await probe(url)).text()) === mode);
  mkdirSync(join(cwd, 'repo'));
  execFileSync('git', ['init', '--quiet'], { cwd: join(cwd, 'repo') });

  for (const text of ['history keep', 'mkdir -p', 'cat > reload']) await type(PAGE, text);
  expect(await type(PAGE, '--dry-run')).toContain('create config/env/MODE\n+ safe\n');
  expect(await type(PAGE, '--env-prefix')).toContain('safe');
  const watching = type(PAGE, '--with-state', (line) =>
    line.replace('--with-state', '--with-state --limit 3'),
  );
  await untilServed('safe');

  const log = await type(PAGE, '"poolSize": 0');
  const [bad, good] = Array.from(log.matchAll(/^\d+(?= .*Z )/gm), ([revision]) => revision);
  await untilServed('fast');
  await client.past.compact(Number(bad));
  const diff = await type(PAGE, 'history rollback', (lines) =>
    lines.replaceAll(/\b[89]\b/g, (each) => String(each === '8' ? good : bad)),
  );
  expect(diff).toContain('- { "poolSize": 10 }\n+ { "poolSize": 0 }');
  await untilServed('safe');
  await watching;

  await type(PAGE, 'config/ repo/');
  expect(readFileSync(join(cwd, 'repo/app/database.json'), 'utf8')).toBe('{ "poolSize": 10 }\n');
});

test("the guide's script leaves no file that nginx refuses, and removes the last file", async () => {
  const { cluster, client } = await setUpNode();
  const cwd = temporaryDirectory();
  const type = shellIn(cwd, { KVORUM_ENDPOINTS: cluster.endpoints.join() });
  const url = await startNginx(cwd);
  const reload = () => type(PAGE, 'cat > reload', (lines) => `${lines}\nsh reload-nginx.sh`);
  const valid = 'location /mode { return 200 safe; }';
  await client.kv.put('config/nginx/mode.conf', valid);
  await reload();
  await until('the location', async () => (await probe(url)).ok);
  await client.kv.put('config/nginx/mode.conf', 'location /mode { retrun 200 fast; }');
  await expect(reload()).rejects.toThrow('retrun');
  expect(readFileSync(join(cwd, 'kvorum.d/mode.conf'), 'utf8')).toBe(valid);
  await client.kv.delete('config/nginx/mode.conf');
  await reload();
  await until('its removal', async () => (await probe(url)).status === 404);
  expect(readdirSync(join(cwd, 'kvorum.d'))).toEqual([]);
});
