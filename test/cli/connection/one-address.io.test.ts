/** A proxy terminates TLS in front of one follower, so that no command can use a member's own address. */

import { expect, onTestFinished, test } from 'vitest';
import { clientOf } from '../../client/fixture.ts';
import { startTlsProxy } from '../../client/tls-proxy.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { TestAuthority } from '../../node/test-authority.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { run } from '../run-cli.ts';

const PASSWORD = 'correct horse';
/** A command that needs over a second to get from the follower to the leader reports that first. */
const ALL_CLEAR = /^(still looking for the leader: .+\n)?No client would have been denied so far\.\n$/;

test('status shows each node once, and marks the relayed ones, also by a saved login', async () => {
  const { cluster, kvorum, options, client } = await setUp();
  expect((await kvorum('status')).stdout.match(/^n\d|\(relayed\)/gm)?.toSorted()).toEqual([
    '(relayed)',
    '(relayed)',
    'n1',
    'n2',
    'n3',
  ]);
  await client.auth.addUser('ann', { password: PASSWORD, roles: ['admin'] });
  await client.auth.setMode('on');
  expect(await kvorum('login', 'ann')).toMatchObject({ status: 0 });
  const { nodes } = JSON.parse(
    (await run(['status', '--json'], { env: options.env, cwd: options.cwd })).stdout,
  );
  const [relayedBy] = options.endpoints;
  expect(nodes).toMatchObject([{ endpoint: relayedBy, reachable: true }, { relayedBy }, { relayedBy }]);
  for (const words of [['whoami'], ['audit'], ['stages'], ['backup', 'save', 'saved']])
    expect(await kvorum(...words)).toMatchObject({
      status: 0,
      stderr: expect.not.stringContaining('cannot query'),
    });
  expect(cluster.events.filter(({ event }) => event === 'connection failed')).toEqual([]);
});

test('auth observe lists what the leader has recorded, and gives no all-clear without a member', async () => {
  const { cluster, kvorum, other } = await setUp();
  await kvorum('auth', 'observe');
  expect(await kvorum('auth', 'observe')).toMatchObject({
    status: 0,
    stderr: expect.stringMatching(ALL_CLEAR),
  });
  await cluster.stop(other);
  for (const flags of [[], ['--json']])
    expect(await kvorum('auth', 'observe', ...flags)).toMatchObject({
      status: 3,
      stderr: expect.stringContaining(`without the records of n${other}`),
    });
  expect(await kvorum('put', 'orders/1', 'x')).toMatchObject({ status: 0 });
  expect(await kvorum('auth', 'observe')).toMatchObject({
    stdout: expect.stringContaining('anonymous may not write kv "orders/1"'),
    stderr: expect.stringContaining('cannot query'),
  });
});

test('a --timeout beyond the range of timers does not expire at once', async () => {
  const { kvorum } = await setUp();
  await kvorum('auth', 'observe');
  expect(await kvorum('auth', 'observe', '--timeout', '30d')).toMatchObject({
    status: 0,
    stderr: expect.stringMatching(ALL_CLEAR),
  });
});

test('an outdated password causes no lockout, but different guesses do', async () => {
  const { cluster, client } = await setUp();
  await client.auth.addUser('ann', { password: PASSWORD, roles: ['admin'] });
  await client.auth.setMode('on');
  const url = `http://${cluster.address(await cluster.leader())}/login`;
  const logIn = async (password: string) =>
    (await fetch(url, { method: 'POST', body: JSON.stringify({ user: 'ann', password }) })).status;
  const statusesOf = async (passwords: readonly string[]) => new Set(await Promise.all(passwords.map(logIn)));
  expect(await statusesOf(Array(10).fill('outdated'))).toEqual(new Set([401]));
  expect(await logIn(PASSWORD)).toBe(200);
  expect(await statusesOf(Array.from({ length: 10 }, (_, at) => `guess ${at}`))).toEqual(new Set([401, 429]));
});

async function setUp() {
  using authority = new TestAuthority();
  const cluster = await InProcessCluster.start(3);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  await cluster.untilNumbered();
  const leader = await cluster.leader();
  const [follower = 0, other = 0] = [1, 2, 3].filter((id) => id !== leader);
  const endpoint = await startTlsProxy(cluster.address(follower), authority.issue({ hosts: ['127.0.0.1'] }));
  const cwd = temporaryDirectory();
  const env = {
    KVORUM_CA: authority.pair.cert,
    KVORUM_TIMEOUT: '1m',
    KVORUM_PASSWORD: PASSWORD,
    XDG_CONFIG_HOME: cwd,
  };
  const options = { endpoints: [endpoint], env, cwd };
  const kvorum = (...words: string[]) => run(words, options);
  return { cluster, options, kvorum, other, client: clientOf([cluster.address(leader)]) };
}
