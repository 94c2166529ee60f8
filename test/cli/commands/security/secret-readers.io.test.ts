import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { clientOf } from '../../../client/fixture.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { run } from '../../run-cli.ts';

async function setUp() {
  const cluster = await InProcessCluster.start(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  await cluster.untilNumbered();
  const endpoints = [cluster.address(1)];
  const warnedBy = async (line: string, ...flags: string[]): Promise<readonly string[]> => {
    const { status, stderr } = await run([...line.split(' '), ...flags], { endpoints });
    expect({ status, stderr }).toMatchObject({ status: 0 });
    return stderr.match(/\S+(?= can (read|replace) the gateways' \w+ keys)/g) ?? [];
  };
  return { client: clientOf(endpoints), warnedBy };
}

test("commands warn of custom roles that can read or replace the gateways' keys", async () => {
  const { client, warnedBy } = await setUp();
  const permissions = [{ machine: 'kv', may: 'read', from: 'a', to: 'z' }];
  await client
    .machine('kvorum-auth')
    .command({ kind: 'put-role', name: 'range', isNew: true, rights: permissions });
  const expected = {
    'role add all --read kv': ['all'],
    'role add acme --own kv:kvorum/gateway/secrets/acme/': ['acme'],
    'role add auditor --read everything --json': ['auditor'],
    'role add edge --include gateway': ['edge'],
    'role add nested --include edge': ['nested'],
    'role add app --include service --write kv:app/ --read kv:app/ --read kv:kvorum/jobs/ --read lock': [],
    'role add writer --write kv': ['writer'],
    'role add deputy --include writer': ['deputy'],
    'role add private --write kv:kvorum/gateway/secrets/keys': ['private'],
    'role add public --write kv:kvorum/gateway/public-keys': ['public'],
    'role add shared --own kv:kvorum/gateway/keys': ['shared'],
    'role add verifier --read kv:kvorum/gateway/public-keys --write kv:kvorum/gateway/key --write lock': [],
    'user add ann --no-password --role admin --role app --role nested': ['nested'],
    'user grant ann gateway': [],
    'user grant ann range': ['range'],
    'role list': 'acme all auditor deputy edge nested private public range shared writer'.split(' '),
    'role add app --replace --yes --read kv:k*': ['app'],
  };
  for (const [line, roles] of Object.entries(expected))
    expect([line, await warnedBy(line)]).toEqual([line, roles]);
});

test('a caller who may not list the roles still adds one, and is warned', async () => {
  const {
    client: { auth },
    warnedBy,
  } = await setUp();
  await auth.addRole('owner', { own: ['kv'], write: ['cluster:auth'] });
  await auth.addUser('owner', { roles: ['owner'] });
  await auth.addUser('ann', { roles: ['admin'], password: 'a long password' });
  const file = join(temporaryDirectory(), 'token');
  writeFileSync(file, Object(await auth.createToken('owner')).token, { mode: 0o600 });
  expect(await auth.setMode('on')).toMatchObject({ kind: 'done' });
  expect(await warnedBy('role add all --read kv', '--token-file', file)).toEqual(['all']);
});
