/** What enabling authentication does, on every path. */

import { expect, test } from 'vitest';
import { keysText, newKey, publicKeyOf, readKeys } from '../../src/client/auth/signing-keys.ts';
import { PRIVATE_KEYS_STORE_KEY, PUBLIC_KEYS_STORE_KEY } from '../../src/lib/base/gateway-store-keys.ts';
import { run, start } from '../cli/run-cli.ts';
import { setUpNode } from '../cli/set-up-node.ts';
import { clientOf } from '../client/fixture.ts';
import { addUser } from '../stress/permissions/access/role-users.ts';
import { until } from '../support/until.ts';

const SIGNING_KEYS = [PRIVATE_KEYS_STORE_KEY, PUBLIC_KEYS_STORE_KEY];

test('each path replaces the signing keys, and only the etcd API refuses to lock out a connected client', async () => {
  const { cluster, client: first } = await setUpNode();
  const { endpoints } = cluster;
  const root = clientOf(endpoints, await addUser(first, 'root', { roles: ['admin'] }));
  await first.close();
  const server = start(['etcd', '--listen', '127.0.0.1:0'], { endpoints });
  const url = await until('its address', () => /reach the cluster at (\S+);/.exec(server.stdout())?.[1]);
  const etcd = async (path: string, body: object = {}): Promise<string> =>
    (await fetch(`${url}/v3/auth/${path}`, { method: 'POST', body: JSON.stringify(body) })).text();
  await etcd('user/grant', { user: 'root', role: 'root' });
  const paths = {
    etcd: () => etcd('enable'),
    client: () => root.auth.setMode('on'),
    command: () =>
      run(['auth', 'enable', '--admin', 'ann'], { endpoints, env: { KVORUM_PASSWORD: 'correct horse' } }),
  };
  const read = () => Promise.all(SIGNING_KEYS.map(async (key) => (await root.kv.get(key))?.text()));
  for (const [path, enable] of Object.entries(paths)) {
    const former = keysText([newKey()]);
    const anonymous = clientOf(endpoints);
    await Promise.all(SIGNING_KEYS.map((key) => anonymous.kv.put(key, former)));
    const output = await enable();
    await anonymous.close();
    if (path === 'etcd') {
      expect([output, await read()]).toEqual([expect.stringContaining('would lock out'), [former, former]]);
      await until('authentication', async () => !(await etcd('enable')).includes('would lock out'));
    }
    const [privateText, publicText] = await read();
    expect([path, await root.auth.mode(), privateText === former]).toEqual([path, 'on', false]);
    expect(publicText).toBe(keysText(readKeys(privateText).map(publicKeyOf)));
    await root.auth.setMode('on');
    expect(await read()).toEqual([privateText, publicText]);
    await root.auth.setMode('off');
  }
});
