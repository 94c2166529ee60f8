/** A server that the command line starts lends neither the token nor the certificate in its environment to a caller. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { start } from '../../../cli/run-cli.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { createServerToken } from './callers.ts';
import { DisturbedCluster } from './disturbed-cluster.ts';
import { MARKER } from './matrix.ts';
import { OpenRequest } from './open-request.ts';

/** For each server, its command, a request for the marker, and the status without credentials. */
const SERVERS: readonly (readonly [command: string, line: string, status: number, body?: object])[] = [
  ['api --port 0', 'GET /v1/keys/private', 401],
  ['dashboard --port 0', 'GET /events?view=keys&key=private', 401],
  ['etcd start --listen 127.0.0.1:0', 'POST /v3/kv/range', 400, { key: btoa('private') }],
  ['consul start --http 127.0.0.1:0 --address 127.0.0.1 --dir agent', 'GET /v1/kv/private', 403],
];

test("no server lends the administrator's token or certificate in its environment", async () => {
  const cluster = await DisturbedCluster.start(1);
  const { admin, authority, ca } = cluster;
  const token = await createServerToken(admin);
  await admin.kv.put('private', MARKER);
  await cluster.enableAuth();
  const cwd = temporaryDirectory();
  const { cert, key } = authority.user('server');
  const env: Record<string, string> = { KVORUM_TOKEN: token };
  for (const [name, text] of Object.entries({ KVORUM_CA: ca, KVORUM_CERT: cert, KVORUM_KEY: key })) {
    env[name] = join(cwd, name);
    writeFileSync(env[name], text, { mode: 0o600 });
  }
  const check = async ([command, line, status, body]: (typeof SERVERS)[number]): Promise<void> => {
    const server = start(command.split(' '), { endpoints: admin.endpoints, env, cwd });
    const url = await until(command, () => /http:\/\/[\w.]+:\d+/.exec(server.stdout())?.[0]);
    const ask = (headers: Record<string, string>) =>
      new OpenRequest(url, line, { headers }, body).finish(/"isDenied".*\n/);
    await until(
      `a response of ${command}`,
      async () => (await ask({ authorization: `Bearer ${token}` })).isSuccess,
    );
    expect([command, (await ask({})).status]).toEqual([command, status]);
  };
  await Promise.all(SERVERS.map(check));
});
