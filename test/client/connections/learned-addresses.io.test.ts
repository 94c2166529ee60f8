/** The client's node is behind a published port, and its advertised address leads to another cluster. */

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { gunzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { DelayingProxy } from '../../../bench/network/delaying-proxy.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { expectKind } from '../../../src/client/machine-client.ts';
import type { ClientOptions } from '../../../src/client/options.ts';
import { IDENTIFY_HEADER } from '../../../src/wire/wire-limits.ts';
import { PROGRAM, run, runAsProcess, start } from '../../cli/run-cli.ts';
import { GuardedCluster, tokenOf } from '../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { TestAuthority } from '../../node/test-authority.ts';
import { cases } from '../../support/cases.ts';
import { freePorts } from '../../support/free-ports.ts';
import { probe } from '../../support/probe.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { PublishedNode } from '../published-node.ts';
import { startTlsProxy } from '../tls-proxy.ts';

/** What the other cluster is to the client's. A sibling was recovered from the same data. */
type Relation =
  | 'namesake'
  | 'other name'
  | 'recovered namesake'
  | 'parent'
  | 'sibling'
  | 'child'
  | 'child of a recovery';

interface Pair extends AsyncDisposable {
  readonly own: PublishedNode;
  readonly other: PublishedNode;
}

interface ObservedClient extends AsyncDisposable {
  readonly client: Client;
  readonly isReplaced: () => boolean;
  /** Waits until the client has tried this endpoint twice more, and so all others once. */
  readonly tried: (endpoint: string) => Promise<unknown>;
}

const PASSWORD = 'correct horse';
const CREDENTIALS = /authorization|correct horse/i;
const PRINT_ENDPOINTS = ['--', process.execPath, '-p', 'process.env.KVORUM_ENDPOINTS'];
const PRINT_KNOWN_CLUSTER = ['--', process.execPath, '-p', 'process.env.KVORUM_KNOWN_CLUSTER'];
const UNRELATED = ['namesake', 'other name', 'recovered namesake', 'parent', 'sibling'] as const;
const STEPS = ['restart', 'restart both', 'put', 'delete', 'any', 'nearest', 'status'] as const;

test.for(UNRELATED)('no call reaches the cluster at a learned address: %s', async (relation) => {
  await using pair = await startPair(relation);
  const { own, other } = pair;
  const property = fc.property(
    fc.array(fc.constantFrom(...STEPS), { maxLength: 6 }),
    fc.boolean(),
    async (steps, isPinned) => {
      const { clusterId } = await own.use((each) => each.status(own.endpoint));
      await using observed = observe(own.endpoint, isPinned ? { clusterId } : {});
      const { client } = observed;
      const { revision } = await client.kv.put('owner', 'own');
      const watch = client.watch({ key: 'end', fromRevision: revision });
      let expected: string | undefined = 'own';
      for (const step of steps) {
        if (step === 'put') await client.kv.put('owner', (expected = 'own again'));
        else if (step === 'delete') expected = await client.kv.deletePrefix('owner').then(() => undefined);
        else if (step === 'status') expect(await respondingEndpoints(client)).toEqual([own.endpoint]);
        else if (step === 'any' || step === 'nearest')
          expect((await client.kv.get('owner', { from: step }))?.text()).toBe(expected);
        else {
          await own.stop();
          const reading = client.kv.get('owner');
          if (step === 'restart both') await other.stop().then(() => other.start());
          await observed.tried(other.endpoint);
          await own.start();
          expect((await reading)?.text()).toBe(expected);
        }
      }
      await own.use(({ kv }) => kv.put('end', 'own'));
      expect((await watch.next()).value?.text()).toBe('own');
      expect([await ownerIn(own), await ownerIn(other)]).toEqual([expected, 'other']);
      expect(observed.isReplaced()).toBe(false);
    },
  );
  await fc.assert(property, {
    numRuns: cases(6),
    examples: [[STEPS.toReversed(), false]],
    endOnFailure: true,
  });
});

test.for(['child', 'child of a recovery'] as const)(
  'a %s replaces the cluster only once that is gone',
  async (relation) => {
    await using pair = await startPair(relation);
    await using observed = observe(pair.own.endpoint);
    const { client } = observed;
    expect((await client.kv.get('owner', { from: 'any' }))?.text()).toBe('own');
    expect(await respondingEndpoints(client)).toEqual([pair.own.endpoint]);
    expect(observed.isReplaced()).toBe(false);
    await pair.own.stop();
    await expect(client.kv.put('owner', 'own')).rejects.toMatchObject({ code: 'CLUSTER_MISMATCH' });
    expect(await client.replaced).toMatchObject({ code: 'CLUSTER_MISMATCH' });
    expect(await ownerIn(pair.other)).toBe('other');
  },
);

test("a client that names its cluster's ID notices a recovery at an endpoint that it has not used", async () => {
  const [first, second] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  await using own = new PublishedNode(first, first);
  await using other = new PublishedNode(second, second);
  await own.start();
  await using client = connect([first, second], { clusterId: 'kvorum', backoffMaxMs: 20 });
  await client.kv.put('owner', 'own');
  await own.stop();
  await other.recoverFrom(own);
  await other.start();
  await expect(client.kv.get('owner')).rejects.toMatchObject({ code: 'CLUSTER_MISMATCH' });
  expect((await client.replaced).message).toContain('belongs to another cluster, not kvorum');
});

test('`ended` reports a recovery to an idle client, and resolves to undefined after `close`', async () => {
  const [endpoint] = (await freePorts(1)).map((port) => `127.0.0.1:${port}`) as [string];
  await using own = new PublishedNode(endpoint, endpoint);
  await using other = new PublishedNode(endpoint, endpoint);
  await own.start();
  await using idle = connect(endpoint, { backoffMaxMs: 20 });
  await using closed = connect(endpoint);
  for (const client of [idle, closed]) await client.kv.put('owner', 'own');
  await own.stop();
  await closed.close();
  await other.recoverFrom(own);
  await other.start();
  const error = await idle.ended;
  await idle.close();
  expect(error).toMatchObject({ code: 'CLUSTER_MISMATCH' });
  expect([await idle.ended, await closed.ended]).toEqual([error, undefined]);
});

test('a client follows a wipe at its configured endpoint', async () => {
  await using pair = await startPair('namesake');
  await using observed = observe(pair.own.endpoint);
  await observed.client.ready();
  await pair.own.stop();
  pair.own.wipe();
  await pair.own.start();
  await observed.client.kv.put('owner', 'new');
  expect([await ownerIn(pair.own), await ownerIn(pair.other)]).toEqual(['new', 'other']);
});

test('a node that has no number yet reports its status, but gets no calls', async () => {
  await using pair = await startPair('namesake');
  const { own, other } = pair;
  await using observed = observe(own.endpoint);
  await observed.client.ready();
  await Promise.all([own.stop(), other.stop()]);
  other.wipe();
  // It cannot form its cluster without the second member.
  await other.listen({
    members: [other, own].map(({ endpoint }, at) => ({ id: at + 1, address: endpoint })),
  });
  await observed.tried(other.endpoint);
  expect(await observed.client.status(other.endpoint)).toMatchObject({ role: 'forming' });
});

test("another cluster's refusal fails no call", async () => {
  await using guarded = await GuardedCluster.start(1, {});
  await using own = new PublishedNode(await freeEndpoint(), guarded.cluster.address(1));
  await own.start({ clusterId: 'test' });
  await using observed = observe(own.endpoint);
  await observed.client.ready();
  await own.stop();
  const writing = observed.client.kv.put('owner', 'own');
  await observed.tried(guarded.cluster.address(1));
  await own.start();
  expect(await writing).toMatchObject({ version: 1 });
});

test.for(['namesake', 'sibling'] as const)(
  'backups, the audit log and the HTTP API avoid a %s',
  async (relation) => {
    await using pair = await startPair(relation);
    const options = {
      endpoints: [pair.own.endpoint],
      cwd: temporaryDirectory(),
      env: { KVORUM_TIMEOUT: '1m' },
    };
    for (const name of ['own', 'other'] as const) {
      const added = await run(['role', 'add', `role-of-${name}`, '--read', 'kv:a'], {
        ...options,
        endpoints: [pair[name].endpoint],
      });
      expect(added).toMatchObject({ status: 0 });
    }
    expect(await run(['backup', 'save', 'saved'], options)).toMatchObject({ status: 0 });
    expect(
      gunzipSync(readFileSync(join(options.cwd, 'saved')))
        .toString()
        .match(/role-of-o(wn|ther)/)?.[0],
    ).toBe('role-of-own');
    const audit = await until(
      'the audit log',
      async () => /role-of-\w+/.exec((await run(['audit'], options)).stdout)?.[0],
    );
    expect(audit).toBe('role-of-own');

    const api = start(['api', '--port', '0', '--json'], options);
    try {
      const url = await until('the API', () => /http:[^"]+/.exec(api.stdout())?.[0]);
      expect(await (await fetch(`${url}/v1/keys/owner`)).json()).toMatchObject({ value: 'own' });
    } finally {
      api.process.kill('SIGKILL');
      await api.ended;
    }
  },
);

test.for(['runs', 'starts later'])('a login never leads to another cluster that %s', async (when) => {
  await using pair = await startPair('namesake');
  const { own, other } = pair;
  await requireLogin(own);
  if (when === 'starts later') await other.stop();
  const env = await logIn(own.endpoint);
  if (when === 'starts later') await other.start();
  const options = { env, cwd: temporaryDirectory() };
  // That command takes the login's endpoints without its token, which only the other cluster would accept.
  expect(await run(['backup', 'run', '--once', '--to', '.'], options)).toMatchObject({ status: 5 });
  expect(await run(['audit'], options)).toMatchObject({ status: 0 });
  expect((await runAsProcess(['exec', ...PRINT_ENDPOINTS], options)).stdout.trim()).toBe(own.endpoint);
  await own.stop();
  expect((await run(['put', 'owner', 'own', '--timeout', '1s'], options)).stderr).toContain('UNREACHABLE');
  expect((await run(['login', 'ann'], options)).stderr).toContain('UNREACHABLE');
  if (when === 'starts later') {
    // Only a new login can find out whose address this is.
    await own.start();
    expect(await run(['login', 'ann'], options)).toMatchObject({ status: 0 });
  }
  expect((await run(['get', 'owner', '--endpoints', other.endpoint], options)).stdout.trim()).toBe('other');
});

test('a login through a tunnel works at a member that becomes reachable later', async () => {
  const member = await freeEndpoint();
  await using node = new PublishedNode(await freeEndpoint(), member);
  await node.start();
  await requireLogin(node);
  const options = { env: await logIn(node.endpoint), cwd: temporaryDirectory() };
  await node.stop();
  await node.listen({ listen: member });
  expect(await run(['put', 'owner', 'ann'], options)).toMatchObject({ status: 0 });
  expect((await run(['get', 'owner', '--endpoints', member], options)).stdout.trim()).toBe('ann');
  expect((await run(['shell'], { ...options, input: 'get owner\n' })).stdout.trim()).toBe('ann');
  for (const words of [['exec'], ['lock', 'name'], ['watch', 'owner', '--with-state', '--limit', '1']])
    expect((await runAsProcess([...words, ...PRINT_KNOWN_CLUSTER], options)).stdout).toContain(
      encodeURIComponent(member),
    );
  const get = ['exec', '--', process.execPath, PROGRAM, 'get', 'owner'];
  expect((await runAsProcess(get, options)).stdout.trim()).toBe('ann');
  expect(await run(['login', 'ann'], options)).toMatchObject({ status: 0 });
  expect(loginsIn(options.env)).toMatchObject([{ endpoints: [member, node.endpoint], unverified: [] }]);
});

test('a started program fails over to a member that its login could not verify', async () => {
  const member = await freeEndpoint();
  await using node = new PublishedNode(await freeEndpoint(), member);
  await node.start();
  await requireLogin(node);
  const options = { env: await logIn(node.endpoint), cwd: temporaryDirectory() };
  const program = `import { existsSync } from 'node:fs';
    import { connect } from '${new URL('../../../dist/package/client.js', import.meta.url).href}';
    console.log(process.env.KVORUM_ENDPOINTS);
    while (!existsSync('moved')) await new Promise((resolve) => setTimeout(resolve, 20));
    await connect().kv.put('a', '1', { timeoutMs: 60_000 });
    process.exit();`;
  const child = start(['exec', '--', process.execPath, '--input-type=module', '-e', program], options);
  expect(await until('the program', () => child.stdout().trim() || undefined)).toBe(node.endpoint);
  await node.stop();
  await node.listen({ listen: member });
  writeFileSync(join(options.cwd, 'moved'), '');
  expect(await child.ended).toMatchObject({ status: 0 });

  await node.stop();
  await node.recoverFrom(node);
  await node.listen({ listen: member });
  await until('the election', async () => (await probe(`http://${member}/ready`)).ok);
  expect((await run(['login', 'ann'], options)).stderr).toContain(`login --endpoints ${member}`);
});

test('a client of a forming cluster ends up connected directly', async () => {
  await using cluster = await InProcessCluster.create(3);
  await cluster.startNode(1, { electionTicksMin: 1_000, electionTicksMax: 2_000 });
  const endpoints: string[] = [];
  await using client = connect(cluster.address(1), {
    timeoutMs: 60_000,
    onConnection: ({ kind, endpoint }) => kind === 'connected' && endpoints.push(endpoint),
  });
  const put = client.kv.put('a', '1');
  await until('the connection', () => endpoints.length > 0);
  await Promise.all([2, 3].map((id) => cluster.startNode(id)));
  await put;
  expect(
    await until('a direct link', async () => endpoints.at(-1) === cluster.address(await cluster.leader())),
  ).toBe(true);
});

test('a login replaces that of its own cluster, and none of another with the same member address', async () => {
  await using pair = await startPair('namesake');
  const { own, other } = pair;
  await Promise.all([own, other].map(requireLogin));
  const env = await logIn(other.endpoint);
  const alias = await tunnelTo(own.endpoint);
  await other.stop();
  for (const endpoint of [own.endpoint, alias]) await logIn(endpoint, env);
  await other.start();
  expect(loginsIn(env)).toMatchObject([{ endpoints: [alias] }, { endpoints: [other.endpoint] }]);
  const options = { env, cwd: temporaryDirectory() };
  expect((await run(['get', 'owner'], options)).stdout.trim()).toBe('own');
  expect((await run(['get', 'owner', '--endpoints', other.endpoint], options)).stdout.trim()).toBe('other');
});

test("a login omits a member's address at which another CA's certificate is presented", async () => {
  using ours = new TestAuthority('ours');
  using theirs = new TestAuthority('theirs');
  const identity = { kind: 'member', clusterId: 'kvorum', nodeId: 1 } as const;
  const endpoint = await freeEndpoint();
  await using node = new PublishedNode(endpoint, await startTlsProxy(endpoint, theirs.issue({ identity })));
  await node.start();
  await requireLogin(node);
  const secure = await startTlsProxy(endpoint, ours.issue({ identity }));
  const env = await logIn(secure, { KVORUM_CA: ours.pair.cert });
  expect(loginsIn(env)).toMatchObject([{ endpoints: [secure], unverified: [] }]);
});

test('a login checks the address of each member', async () => {
  await using guarded = await GuardedCluster.start(3, {});
  const { cluster } = guarded;
  await using admin = connect(cluster.address(1), { token: tokenOf('root'), timeoutMs: 60_000 });
  await admin.auth.addUser('ann', { password: PASSWORD, roles: ['admin'] });
  const [leader = 0, stopped = 0] = new Set([await cluster.leader(), 1, 2]);
  await cluster.stop(stopped);
  const alias = await tunnelTo(cluster.address(leader));
  const running = [1, 2, 3].filter((id) => id !== stopped).map((id) => cluster.address(id));
  expect(loginsIn(await logIn(alias))).toMatchObject([
    { endpoints: [...running, alias], unverified: [cluster.address(stopped)] },
  ]);
});

test('a user who may only back up passes the check of a learned address', async () => {
  await using guarded = await GuardedCluster.start(2, {
    saver: [{ machine: 'cluster', may: 'read', from: 'backup', to: 'backup\0' }],
  });
  await using client = connect(guarded.cluster.address(1), { token: tokenOf('saver'), timeoutMs: 60_000 });
  await client.ready();
  const learned = guarded.cluster.address(2);
  await until('RBAC on that node', () =>
    client.status(learned).then(
      () => false,
      ({ code }) => code === 'DENIED',
    ),
  );
  const response = await client.requestNode(learned, { method: 'POST', path: '/backup' });
  expect(response.resume().statusCode).toBe(200);
});

test.for(['token', 'password'])('another cluster at a learned address gets no %s', async (means) => {
  await using guarded = await GuardedCluster.start(1, {});
  const advertised = await freeEndpoint();
  const received = await recordAt(advertised, guarded.cluster.address(1));
  await using own = new PublishedNode(await freeEndpoint(), advertised);
  await own.start({ clusterId: 'test' });
  await requireLogin(own);
  const login = { user: 'ann', password: PASSWORD };
  await using admin = connect(own.endpoint, { ...login, timeoutMs: 60_000 });
  const { token } = expectKind(await admin.auth.createToken('ann'), 'token');
  await using observed = observe(own.endpoint, means === 'token' ? { token } : login);
  expect(await respondingEndpoints(observed.client)).toEqual([own.endpoint]);
  await observed.client.ready();
  await own.stop();
  const writing = observed.client.kv.put('owner', 'own');
  await observed.tried(advertised);
  await own.start();
  await writing;
  expect(received()).toContain('GET /client');
  expect(received()).not.toMatch(CREDENTIALS);
});

test.for(['kvorum', 'other'])(
  'a login refuses the cluster %s that has taken its address',
  async (clusterId) => {
    const endpoint = await freeEndpoint();
    await using own = new PublishedNode(endpoint, endpoint);
    await own.start();
    await requireLogin(own);
    const options = { env: await logIn(endpoint), cwd: temporaryDirectory() };
    await own.stop();
    await using other = new PublishedNode(await freeEndpoint(), endpoint);
    await other.start({ clusterId });
    const received = await recordAt(endpoint, other.endpoint);
    for (const words of [
      ['backup', 'run', '--once', '--to', '.'],
      ['put', 'owner', 'ann'],
      ['put', 'owner', 'ann', '--endpoints', endpoint],
      ['status'],
      ['login', 'ann'],
    ]) {
      const { stderr } = await run(words, options);
      expect(stderr).toContain('CLUSTER_MISMATCH');
      expect(stderr).toContain('login --endpoints');
    }
    expect(received()).not.toMatch(CREDENTIALS);
    await requireLogin(other);
    await logIn(endpoint, options.env);
    expect(await run(['put', 'owner', 'ann'], options)).toMatchObject({ status: 0 });
  },
);

test("a forming cluster at a login's address gets neither its token nor a password", async () => {
  const endpoint = await freeEndpoint();
  await using own = new PublishedNode(endpoint, endpoint);
  await own.start();
  await requireLogin(own);
  const options = { env: await logIn(endpoint), cwd: temporaryDirectory() };
  await own.stop();
  await using other = new PublishedNode(await freeEndpoint(), endpoint);
  // It cannot form its cluster without the second member.
  const addresses = [other.endpoint, await freeEndpoint()];
  await other.listen({ members: addresses.map((address, at) => ({ id: at + 1, address })) });
  const received = await recordAt(endpoint, other.endpoint);
  expect((await run(['login', 'ann'], options)).stderr).toContain('cannot be verified yet');
  const before = received().length;
  const put = start(['put', 'owner', 'ann', '--timeout', '1m'], options);
  await until('two attempts', () => received().slice(before).split('GET /client').length > 2);
  put.process.kill('SIGKILL');
  await put.ended;
  expect(received()).not.toMatch(CREDENTIALS);
});

test.for([
  ['kvorum', false],
  ['other', true],
] as const)(
  'with a member certificate of %s, the client asks for the number: %s',
  async ([clusterId, asks]) => {
    using authority = new TestAuthority();
    const certificateOf = (id: string) =>
      authority.issue({ identity: { kind: 'member', clusterId: id, nodeId: 1 } });
    const [endpoint, recorded] = [await freeEndpoint(), await freeEndpoint()];
    const advertised = await startTlsProxy(recorded, certificateOf(clusterId));
    await using own = new PublishedNode(endpoint, advertised);
    await using other = new PublishedNode(await freeEndpoint(), advertised);
    await Promise.all([own.start(), other.start({ clusterId: 'other' })]);
    await requireLogin(own);
    const received = await recordAt(recorded, (asks ? other : own).endpoint);
    const configured = await startTlsProxy(endpoint, certificateOf('kvorum'));
    const access = { user: 'ann', password: PASSWORD, tls: { ca: authority.pair.cert } };
    await using observed = observe(configured, access);
    await observed.client.ready();
    const ping = observed.client.channel.pingNode?.(advertised, {});
    expect(await ping?.catch(({ code }) => code)).toBe(asks ? 'UNREACHABLE' : 1);
    expect(received().includes(IDENTIFY_HEADER)).toBe(asks);
    expect(CREDENTIALS.test(received())).toBe(!asks);
  },
);

test('a login keeps working once its cluster is recovered', async () => {
  const endpoint = await freeEndpoint();
  await using node = new PublishedNode(endpoint, endpoint);
  await node.start();
  await requireLogin(node);
  const options = { env: await logIn(endpoint), cwd: temporaryDirectory() };
  await node.stop();
  await node.recoverFrom(node);
  await node.start();
  expect(await run(['put', 'owner', 'ann'], options)).toMatchObject({ status: 0 });
});

/** Forwards an address to a node, and returns a function that returns all that clients have sent. */
async function recordAt(address: string, target: string): Promise<() => string> {
  let received = '';
  const server = createServer((socket) => {
    const upstream = createConnection(Number(target.split(':')[1]), '127.0.0.1');
    socket.on('data', (data) => (received += data.toString('latin1')));
    pipeline(socket, upstream, socket, () => undefined);
  });
  await once(server.listen(Number(address.split(':')[1]), '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return () => received;
}

async function requireLogin(node: PublishedNode): Promise<void> {
  await node.use(({ auth }) => auth.addUser('ann', { password: PASSWORD, roles: ['admin'] }));
  await node.use(({ auth }) => auth.setMode('on'));
}

async function tunnelTo(endpoint: string): Promise<string> {
  const [proxy, [port = 0]] = [new DelayingProxy(0), await freePorts(1)];
  onTestFinished(() => proxy.close());
  await proxy.add({ port, serverPort: Number(endpoint.split(':')[1]) });
  return `127.0.0.1:${port}`;
}

function loginsIn({ XDG_CONFIG_HOME }: { XDG_CONFIG_HOME: string }): unknown {
  return JSON.parse(readFileSync(join(XDG_CONFIG_HOME, 'kvorum/logins.json'), 'utf8')).logins;
}

/** Returns the variables with which commands use the login. */
async function logIn(endpoint: string, variables = {}) {
  const env = { XDG_CONFIG_HOME: temporaryDirectory(), KVORUM_PASSWORD: PASSWORD, ...variables };
  expect(await run(['login', 'ann', '--endpoints', endpoint], { env })).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('Logged in'),
  });
  return env;
}

/** Starts two clusters. In each, the key `owner` says which one it is. */
async function startPair(relation: Relation): Promise<Pair> {
  const advertised = await freeEndpoint();
  const own = new PublishedNode(await freeEndpoint(), advertised);
  const other = new PublishedNode(advertised, advertised);
  // Each pair is a node, and the one from which it is recovered.
  const recoveries: Partial<Record<Relation, readonly (readonly [PublishedNode, PublishedNode])[]>> = {
    'recovered namesake': [[other, other]],
    parent: [[own, other]],
    sibling: [
      [own, other],
      [other, other],
    ],
    child: [[other, own]],
    'child of a recovery': [
      [own, own],
      [other, own],
    ],
  };
  for (const [node, source] of recoveries[relation] ?? []) {
    await source.start();
    await source.stop();
    await node.recoverFrom(source);
  }
  await Promise.all([own.start(), other.start(relation === 'other name' ? { clusterId: 'other' } : {})]);
  for (const [name, node] of Object.entries({ own, other }))
    await node.use(({ kv }) => kv.put('owner', name));
  return { own, other, [Symbol.asyncDispose]: () => own.stop().then(() => other.stop()) };
}

function observe(endpoint: string, options: ClientOptions = {}): ObservedClient {
  const failed: string[] = [];
  const client = connect(endpoint, {
    ...options,
    timeoutMs: 60_000,
    backoffMaxMs: 20,
    onConnection: (event) => {
      if (event.kind === 'unreachable') failed.push(event.endpoint);
    },
  });
  let isReplaced = false;
  void client.replaced.then(() => (isReplaced = true));
  return {
    client,
    isReplaced: () => isReplaced,
    tried: (address) => {
      failed.length = 0;
      return until(
        `${address} to count as unreachable`,
        () => failed.filter((each) => each === address).length >= 2,
      );
    },
    [Symbol.asyncDispose]: () => client.close(),
  };
}

async function respondingEndpoints(client: Client): Promise<readonly string[]> {
  return (await client.statusAll()).flatMap((report) => ('status' in report ? report.endpoint : []));
}

async function ownerIn(node: PublishedNode): Promise<string | undefined> {
  return (await node.use(({ kv }) => kv.get('owner')))?.text();
}

async function freeEndpoint(): Promise<string> {
  return `127.0.0.1:${(await freePorts(1))[0]}`;
}
