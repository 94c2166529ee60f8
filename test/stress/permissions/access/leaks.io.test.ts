import { existsSync, readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { readKeys } from '../../../../src/client/auth/signing-keys.ts';
import type { Client } from '../../../../src/client/client.ts';
import {
  PRIVATE_KEYS_STORE_KEY,
  PUBLIC_KEYS_STORE_KEY,
} from '../../../../src/lib/base/gateway-store-keys.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../../src/lib/base/version.ts';
import { readClaims } from '../../../../src/lib/passwords/login-claims.ts';
import { loginToken, operatorToken, searchToken } from '../../../../src/node/auth/login-tokens.ts';
import { fetchWelcomeFrame } from '../../../../src/node/transport/fetch-welcome-frame.ts';
import { callerOf, CALLER_HEADER, signCallerHeaders } from '../../../../src/service/caller.ts';
import { run } from '../../../cli/run-cli.ts';
import { clientOf } from '../../../client/fixture.ts';
import { Disks, leaderOf } from '../../../node/disks.ts';
import { startService, urlOf } from '../../../service/fixture.ts';
import { until } from '../../../support/until.ts';
import { createServerToken } from './callers.ts';
import { consumersOf, keyOf, startGuardedGateway } from './guarded-gateway.ts';
import { commandsUnder } from './manual-steps.ts';
import { OpenRequest } from './open-request.ts';

const LOGIN = { user: 'ann', password: 'correct horse' };
const QUIET = { onConnection: () => undefined };

/** Starts a cluster with authentication, and saves `monday.backup`. */
async function setUp(count: number, protocol = PROTOCOL_VERSION) {
  const disks = await Disks.create(count);
  onTestFinished(() => disks[Symbol.asyncDispose]());
  const { addresses: endpoints, path: cwd } = disks;
  const nodes = await Promise.all(endpoints.map((_, at) => disks.start(at + 1, { protocol, tickMs: 20 })));
  await until('the version', () => nodes.every((node) => node.status().clusterVersion === protocol));
  const kvorum = async (line: string) => {
    const ended = await run(line.split(' '), {
      endpoints,
      cwd,
      input: LOGIN.password,
      env: { XDG_CONFIG_HOME: cwd },
    });
    expect([line, ended]).toMatchObject([line, { status: 0 }]);
    return ended;
  };
  const token = await createServerToken(clientOf(endpoints, QUIET));
  for (const line of [
    'backup save open.backup',
    'auth enable --admin ann',
    'login ann',
    'backup save monday.backup',
  ])
    await kvorum(line);
  return { disks, nodes, kvorum, token };
}

async function logIn(address: string): Promise<string> {
  return JSON.parse((await new OpenRequest(`http://${address}`, 'POST /login', {}, LOGIN).finish()).text)
    .token;
}

/** Returns whether each token may read the administration's data at a node. */
function opens(address: string, tokens: readonly string[]): Promise<boolean[]> {
  const ask = (token: string) =>
    new OpenRequest(`http://${address}`, 'GET /observed', { headers: { authorization: `Bearer ${token}` } });
  return Promise.all(tokens.map(async (token) => (await ask(token).finish()).isSuccess));
}

const identify = async (url: string, headers: object) =>
  (await new OpenRequest(url, 'GET /', { headers: { ...headers } }).finish()).text;

/** Returns the headers with which a reader of the keys poses as a caller. */
async function forgeIdentities({ kv }: Client) {
  // A gateway stores its private key first, and services accept it once the public key follows.
  await until('a public key', () => kv.get(PUBLIC_KEYS_STORE_KEY));
  const key = readKeys((await kv.get(PRIVATE_KEYS_STORE_KEY))?.text())[0]!;
  return () => [
    signCallerHeaders(key, { kind: 'user', id: 'forged', roles: [] }, { method: 'GET', url: '/' }),
  ];
}

test.each([PROTOCOL_VERSION_MIN, PROTOCOL_VERSION])(
  'a restored copy shares only passwords and API tokens with its original, at version %i',
  async (protocol) => {
    const { disks, nodes, kvorum, token } = await setUp(1, protocol);
    expect((await kvorum('backup restore open.backup open')).stderr).toMatch(
      /Authentication is off.*\nLater revocations are undone/,
    );
    await using other = await Disks.create(1);
    const { clusterId, authMode } = JSON.parse(
      (await kvorum(`backup restore monday.backup ${other.directory(1)} --json`)).stdout,
    );
    expect(authMode).toBe('on');
    const [original, copy] = [disks.addresses[0]!, other.addresses[0]!];
    await leaderOf([await other.start(1, { clusterId, members: [], address: copy })]);
    const tokens = [token, await logIn(original), await logIn(copy)];
    for (const file of [disks, other].map((each) => `${each.directory(1)}/operator-token`)) {
      await until('the file', () => existsSync(file));
      tokens.push(readFileSync(file, 'utf8').trim());
    }
    expect(await opens(original, tokens)).toEqual([true, true, false, true, false]);
    expect(await opens(copy, tokens)).toEqual([true, false, true, false, true]);

    await nodes[0]!.stop();
    expect((await kvorum('recover n1 --dry-run')).stderr).toContain(
      'Authentication is on.\nLater revocations',
    );
    const recovered = JSON.parse((await kvorum('recover n1 --yes --json')).stdout.split('\n')[1]!);
    await leaderOf([
      await disks.start(1, { clusterId: recovered.clusterId, members: [], address: original }),
    ]);
    expect(await opens(original, tokens)).toEqual([true, true, false, true, false]);
  },
);

test("after the manual's steps, leaked secrets open nothing, and no entitled caller has failed", async () => {
  const { disks, nodes, kvorum, token } = await setUp(3);
  const { addresses } = disks;
  const admin = clientOf(addresses, { token, ...QUIET });
  const service = await startService(
    { service: 'app', store: admin },
    (request, response) => void callerOf(request).then((caller) => response.end(caller?.id)),
  );
  await admin.gateway.apply(
    {
      routes: [{ to: 'app', use: 'known' }],
      policies: { known: { auth: 'key' } },
      consumers: consumersOf(['billing']),
    },
    { base: 0 },
  );
  const gateway = await startGuardedGateway(clientOf(addresses, { ...LOGIN, ...QUIET }));
  const forge = await forgeIdentities(admin);
  const forgedIds = () => Promise.all(forge().map((headers) => identify(urlOf(service), headers)));
  const secret = new Uint8Array(32).fill(7);
  await admin.machine('kvorum-auth').command({ kind: 'rotate-secret', secret });
  await kvorum('login ann');
  const leaked = [
    operatorToken(secret),
    loginToken(secret, readClaims(await logIn(addresses[0]!))!),
    searchToken(secret, Date.now()),
  ];
  expect([await opens(addresses[0]!, leaked), await forgedIds()]).toEqual([[true, true, false], ['forged']]);

  await nodes[2]!.stop();
  await leaderOf(nodes.slice(0, 2));
  const files = [1, 2].map((id) => ({ tokenFile: `${disks.directory(id)}/operator-token` }));
  const clients = [LOGIN, ...files].map((access) => clientOf(addresses, { ...access, ...QUIET }));
  const events = Promise.all(clients.map((client) => client.watch({ key: 'done', fromRevision: 1 }).next()));
  const done = new AbortController();
  const work = async () => {
    while (!done.signal.aborted) {
      await Promise.all(clients.map(({ kv }) => kv.put('a', '')));
      expect(await identify(gateway.url, { 'x-api-key': keyOf('billing') })).toBe('billing');
    }
  };
  const followManual = async () => {
    for (const line of commandsUnder("Replace the cluster's secrets"))
      expect((await kvorum(line)).stderr).not.toContain('not confirmed');
    await admin.kv.put('done', '');
  };
  await Promise.all([work(), followManual().finally(() => done.abort()), events]);

  await disks.start(3, { tickMs: 20 });
  await until(
    'the member that was down',
    () => !readFileSync(`${disks.directory(3)}/operator-token`, 'utf8').includes(leaked[0]!),
  );
  for (const address of addresses) expect(await opens(address, leaked)).toEqual([false, false, false]);
  const welcome = await fetchWelcomeFrame(addresses[0]!, 60_000, { authorization: `Bearer ${leaked[2]}` });
  expect(welcome?.members).toHaveLength(3);
  // An unknown key makes the service reload its keys, which it otherwise does within a minute.
  const unknown = { [CALLER_HEADER]: 'unknown.a.a' };
  for (const headers of [unknown, { ...unknown, [`${CALLER_HEADER}-signature`]: 'unknown.a' }])
    await identify(urlOf(service), headers);
  expect(await forgedIds()).toEqual(['']);
});
