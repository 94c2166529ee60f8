/** Crosses the sources of a target with the state of the project's cluster, the working directory and the caller. */

import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { candidatesFor } from '../../../cli/commands/shell/completion/candidates.ts';
import { commandTarget } from '../../../cli/connection/access-flags.ts';
import { context, withCommandEnvironment, withContext } from '../../../cli/context.ts';
import { createProgram } from '../../../cli/program.ts';
import { ClusterDirectory } from '../../../cluster/cluster-file.ts';
import { ClusterRun, endRun, publishEndpoints } from '../../../cluster/cluster-run.ts';
import { writeJson } from '../../../cluster/json-file.ts';
import { connect } from '../../../src/client/client.ts';
import { resolveTarget } from '../../../src/client/target/resolve-target.ts';
import { identify } from '../../../src/lib/platform/process-identity.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { IS_THOROUGH } from '../../support/cases.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { runAtTerminal } from '../at-terminal.ts';
import { run, runInTest } from '../run-cli.ts';

type State = 'running' | 'started' | 'stopped' | 'killed' | 'unobservable';
type Source = 'flag' | 'variable' | 'login' | 'host' | 'none';

const STATES: readonly State[] = ['running', 'started', 'stopped', 'killed', 'unobservable'];
/** In their order. A case has its source and all later ones. */
const SOURCES: readonly Source[] = ['flag', 'variable', 'login', 'host', 'none'];
const DIRECTORIES = ['app', 'app/src', 'app/packages/web/src', 'outside'];

function write(path: string, value: object): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, JSON.stringify(value));
}

/** Creates a workspace, and a server for each source, which records and refuses its callers. */
async function setUp(state: State) {
  const root = temporaryDirectory();
  const seen = new Set<string>();
  const listen = async (name: string): Promise<string> => {
    const server = createServer(({ headers }, response) => {
      seen.add(`${name} ${headers.authorization?.slice('Bearer '.length) ?? 'anonymous'}`);
      response.writeHead(401).end(JSON.stringify({ error: { code: 'DENIED', message: 'no' } }));
    }).listen(0, '127.0.0.1');
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  };
  const names = ['flag', 'variable', 'project', 'login', 'host'] as const;
  const addresses = await Promise.all(names.map(async (name) => [name, await listen(name)]));
  const at = Object.fromEntries(addresses) as Record<(typeof names)[number], string>;
  for (const directory of DIRECTORIES) mkdirSync(join(root, directory), { recursive: true });
  write(join(root, 'app/package.json'), { workspaces: ['packages/*'] });
  write(join(root, 'app/packages/web/package.json'), {});
  const directory = new ClusterDirectory(join(root, 'app/.kvorum'));
  directory.write({ clusterId: 'dev', nodes: [{ id: 1, address: at.project }], nodeFlags: [] });
  ClusterRun.begin(directory.path);
  writeJson(directory.processPath(1), {
    ...identify(process.pid)!,
    ...(state !== 'running' && state !== 'started' && { pid: 2 ** 22 + 1 }),
    ...(state === 'unobservable' && { namespace: 'of the host' }),
  });
  if (state !== 'started') publishEndpoints(directory.path, [at.project]);
  if (state === 'stopped') endRun(directory.path);
  const env = {
    XDG_CONFIG_HOME: join(root, 'user'),
    XDG_CONFIG_DIRS: join(root, 'host'),
    KVORUM_TIMEOUT: '60s',
  };
  const save = (owner: string, logins: object[]) =>
    write(join(root, owner, 'kvorum/logins.json'), { logins });
  return { root, seen, at, env, save, directory, cwd: join(root, 'app') };
}

/** The manual's order. Returns the server and the token that it gets. */
function expected(state: State, source: Source, directory: string, caller: string): string {
  if (source === 'flag' || source === 'variable') return `${source} anonymous`;
  const [isCommand, isInside] = [caller !== 'connect', directory !== 'outside'];
  const isUp = state === 'running' || state === 'unobservable' || (state === 'started' && isCommand);
  if (isInside && isUp) return 'project anonymous';
  if (isCommand && source !== 'none')
    return isInside ? '' : source === 'login' ? 'login secret' : 'host anonymous';
  return isInside && state === 'killed' ? 'project anonymous' : 'default';
}

async function inside<T>(cwd: string, env: NodeJS.ProcessEnv, act: () => T): Promise<T> {
  const before = process.cwd();
  process.chdir(cwd);
  try {
    return await withContext({ ...context(), env }, () => withCommandEnvironment(act));
  } finally {
    process.chdir(before);
  }
}

async function call(caller: string, endpoints: string | undefined, cwd: string, env: Record<string, string>) {
  const flags = endpoints === undefined ? [] : ['--endpoints', endpoints];
  // Completion has a short timeout of its own.
  using _ = StoppedClock.ofClients();
  if (caller === 'get' || caller === 'exec') await runInTest([caller, ...flags, 'true'], { cwd, env });
  else if (caller === 'shell') await run(['shell', ...flags], { cwd, env, input: 'get a\n' });
  else if (caller === 'completion')
    await inside(cwd, env, () => candidatesFor(createProgram, ['get', ...flags, '']));
  else {
    await using client = await inside(cwd, env, () => connect(endpoints));
    await client.ready().catch(() => undefined);
  }
}

test.each(STATES.flatMap((state) => SOURCES.map((source) => [state, source] as const)))(
  'a %s project cluster and the source %s',
  async (state, source) => {
    const { root, seen, at, save, ...project } = await setUp(state);
    const has = (each: Source): boolean => SOURCES.indexOf(each) >= SOURCES.indexOf(source);
    const env = { ...project.env, ...(has('variable') && { KVORUM_ENDPOINTS: at.variable }) };
    if (has('login')) save('user', [{ endpoints: [at.login], user: 'ann', token: 'secret' }]);
    if (has('host')) save('host', [{ endpoints: [at.host], user: '', token: '' }]);
    for (const directory of DIRECTORIES) {
      // The shell starts two processes.
      const hasShell = IS_THOROUGH || (source === 'login' && directory === DIRECTORIES[2]);
      for (const caller of ['get', 'exec', 'completion', 'connect', ...(hasShell ? ['shell'] : [])]) {
        const [cwd, wanted] = [join(root, directory), expected(state, source, directory, caller)];
        seen.clear();
        // The default ports are not this test's, so it must not connect to them.
        const target = await inside(cwd, env, () =>
          caller === 'connect' ? resolveTarget({ env }) : commandTarget(),
        );
        if (target.source === 'default') seen.add('default');
        else await call(caller, has('flag') ? at.flag : undefined, cwd, env);
        expect([...seen].join(), `${caller} in ${directory}`).toBe(wanted);
      }
    }
  },
);

test.each<[State, object, string]>([
  ['running', { clusterId: 'dev~0123abcd' }, 'project secret'],
  ['running', {}, 'project secret'],
  ['running', { clusterId: 'production' }, 'project anonymous'],
  ['running', { authorities: [] }, 'project anonymous'],
  ['unobservable', { clusterId: 'dev' }, 'project secret'],
])('at the address of a %s project, the login %j gives: %s', async (state, fields, wanted) => {
  const { seen, at, env, save, cwd } = await setUp(state);
  save('user', [{ endpoints: [at.project], user: 'ann', token: 'secret', ...fields }]);
  expect((await run(['get', 'a'], { cwd, env })).stderr).toContain("endpoints from the project's cluster in");
  // `dev` and `shell` set the variable.
  await run(['get', 'a'], { cwd, env, endpoints: [at.project] });
  expect([...seen]).toEqual([wanted]);
});

test('the next owner of the port of a killed node gets no token or password', async () => {
  const { seen, at, env, save, cwd } = await setUp('killed');
  save('user', [{ endpoints: [at.project], user: 'ann', token: 'secret', clusterId: 'dev' }]);
  expect(await run(['get', 'a', '--timeout', '500ms'], { cwd, env })).toMatchObject({ status: 3 });
  expect(await run(['login', 'ann'], { cwd, env: { ...env, KVORUM_PASSWORD: 'open' } })).toMatchObject({
    status: 3,
  });
  await using client = await inside(cwd, env, () => connect(undefined, { user: 'ann', password: 'open' }));
  await expect(client.ready({ timeoutMs: 500 })).rejects.toMatchObject({ code: 'UNREACHABLE' });
  expect([...seen]).toEqual([]);
});

test('a login goes only to the addresses that it lists, and another token to all', async () => {
  const { seen, at, env, save } = await setUp('stopped');
  save('user', [{ endpoints: [at.login], user: 'ann', token: 'secret' }]);
  const endpoints = [at.flag, at.login];
  expect((await run(['get', 'a'], { env, endpoints })).stderr).toContain(`skipping ${at.flag}`);
  await run(['get', 'a'], { env: { ...env, KVORUM_TOKEN: 'other' }, endpoints });
  expect([...seen].toSorted()).toEqual(['flag other', 'login other', 'login secret']);
});

test('a login beside a stopped cluster applies until that has run again', async () => {
  const { root, cwd, directory, ...project } = await setUp('stopped');
  await using production = await InProcessCluster.start(1);
  await using client = connect(production.address(1), { timeoutMs: 60_000 });
  await client.auth.addUser('ann', { password: 'correct horse', roles: ['admin'] });
  await client.auth.setMode('on');
  const env = { ...project.env, KVORUM_PASSWORD: 'correct horse' };
  const kvorum = (...words: string[]) => run(words, { cwd, env });
  const refused = {
    status: 3,
    stderr: expect.stringMatching(/is not running.*kvorum dev.*--endpoints 127/s),
  };
  await run(['login', 'ann', '--endpoints', production.address(1)], { cwd: join(root, 'outside'), env });
  expect(readFileSync(join(root, 'user/kvorum/logins.json'), 'utf8')).toContain('"clusterId"');
  expect(await kvorum('put', 'a', '1')).toMatchObject(refused);
  expect(await kvorum('login', 'ann')).toMatchObject({ status: 0 });
  expect(await kvorum('status')).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('the login of ann'),
  });
  ClusterRun.begin(directory.path);
  expect(await kvorum('put', 'a', '1')).toMatchObject(refused);
  expect(await kvorum('logout')).toMatchObject({ status: 0 });
});

test('a command names the cluster that a login chose, but only to a person', async () => {
  const { root, at, env, save } = await setUp('stopped');
  save('user', [
    { endpoints: [at.login], clusterId: 'production', user: 'ann', token: 'secret', endsAt: '2999-01-01' },
  ]);
  const [put, options] = [['put', 'a', 'b'], { cwd: join(root, 'outside'), env }];
  const flags = [[], ['--quiet'], ['--json'], ['--endpoints', at.login]];
  const ended = await Promise.all([
    ...flags.map((more) => runAtTerminal([...put, ...more], '', options)),
    run(put, options),
  ]);
  expect(ended.map(({ stderr }) => stderr.match(/^using .*/gm) ?? [])).toEqual([
    [`using cluster production at ${at.login}, from the login of ann`],
    [],
    [],
    [],
    [],
  ]);
});
