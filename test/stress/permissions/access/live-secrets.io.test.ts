/** No backup, shipped log, export or log contains a secret of the running cluster. */

import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { replaceSigningKeys } from '../../../../src/apps/gateway/guards/replace-signing-keys.ts';
import { keysText, newKey, readKeys } from '../../../../src/client/auth/signing-keys.ts';
import { PRIVATE_KEYS_STORE_KEY } from '../../../../src/lib/base/gateway-store-keys.ts';
import { OPERATOR_FILE, operatorToken } from '../../../../src/node/auth/login-tokens.ts';
import { readBackup } from '../../../../src/node/backup/backup-file.ts';
import { digestInChunk } from '../../../../src/node/backup/command-digest.ts';
import { decodeLogChunks } from '../../../../src/node/backup/log-chunk.ts';
import { LogReplay } from '../../../../src/node/backup/log-replay.ts';
import { run } from '../../../cli/run-cli.ts';
import { setUpNode } from '../../../cli/set-up-node.ts';
import { clientOf } from '../../../client/fixture.ts';
import { until } from '../../../support/until.ts';
import { startGuardedGateway } from './guarded-gateway.ts';
import { addUser } from './role-users.ts';

const PASSWORD = 'correct horse';

/** Whether the operator token derives from any 32 bytes. */
function derives(token: string, bytes: Buffer): boolean {
  for (let at = 0; at + 32 <= bytes.length; at++)
    if (operatorToken(bytes.subarray(at, at + 32)) === token) return true;
  return false;
}

test('backups, the shipped log, exports and logs contain no live secret, and still restore', async () => {
  const { cluster, client: open } = await setUpNode();
  const { endpoints } = cluster;
  const { token } = await addUser(open, 'root', { roles: ['admin'] });
  const admin = clientOf(endpoints, { token });
  const kvorum = (line: string) =>
    run(line.split(' '), { endpoints, input: PASSWORD, env: { KVORUM_TOKEN: token } });
  const download = async (path: string, method: 'GET' | 'POST' = 'POST') =>
    buffer(await admin.requestNode(endpoints[0]!, { method, path }));
  const keys: string[] = [];
  const readSigningKeys = async () => {
    const stored = await until('the keys', () => admin.kv.get(PRIVATE_KEYS_STORE_KEY));
    const current = readKeys(stored.text()).map(({ secret }) => Buffer.from(secret).toString('base64url'));
    keys.push(...current);
    return current;
  };
  await startGuardedGateway(clientOf(endpoints, { token }));
  const [readable] = await readSigningKeys();
  await cluster.untilNumbered();
  const first = await download('/backup');

  expect(await kvorum('auth enable --admin ann')).toMatchObject({ status: 0 });
  expect(await readSigningKeys()).not.toContain(readable);
  await replaceSigningKeys(admin, {});
  await readSigningKeys();
  // A deletion leaves a tombstone and a stored result, and concurrent puts form a batch.
  const text = keysText([newKey()]);
  await Promise.all([admin.kv.put('a', 'ordinary'), admin.kv.put(PRIVATE_KEYS_STORE_KEY, text)]);
  await readSigningKeys();
  await admin.kv.delete(PRIVATE_KEYS_STORE_KEY, { previous: true });
  await admin.kv.put(PRIVATE_KEYS_STORE_KEY, text);
  const secret = Buffer.from(newKey().secret);
  await admin.machine('kvorum-auth').command({ kind: 'rotate-secret', secret });
  await admin.auth.rotateSecret();
  const tokenFile = () => readFileSync(`${cluster.path(1)}/${OPERATOR_FILE}`, 'utf8').trim();
  const replaced = operatorToken(secret);
  await until('the new operator token', async () => {
    const headers = { authorization: `Bearer ${tokenFile()}` };
    return tokenFile() !== replaced && (await fetch(`http://${endpoints[0]}/observed`, { headers })).ok;
  });

  const base = await readBackup(Readable.from([first]));
  const copies = {
    first,
    backup: await download('/backup'),
    shipped: await download(`/backup/log?after=${base.header.position.index}`),
    exported: Buffer.from((await kvorum('export')).stdout),
    audit: await download('/audit', 'GET'),
    log: Buffer.from(JSON.stringify(cluster.events)),
  };
  for (const [name, bytes] of Object.entries(copies)) {
    const found = [...keys, token, tokenFile(), PASSWORD, secret].filter((each) => bytes.includes(each));
    expect([name, found, derives(tokenFile(), bytes)]).toEqual([name, [], false]);
  }
  for (const bytes of [copies.backup, copies.shipped, copies.exported])
    expect(bytes.includes('ordinary')).toBe(true);

  // The replay fails unless it reaches the cluster's revision.
  const replay = await LogReplay.load(base, [], { revision: Infinity, wallMs: Infinity });
  const [chunk] = decodeLogChunks(copies.shipped);
  replay.apply(chunk!);
  expect(replay.header.revision).toBe(chunk!.header.revision);
  // A digest that differs from that of the shipped entries would look like a rollback.
  for (const { index } of chunk!.entries()) {
    const [next] = decodeLogChunks(await download(`/backup/log?after=${index}`));
    expect(next!.header.commandDigest).toBe(digestInChunk(chunk!, index));
  }
});
