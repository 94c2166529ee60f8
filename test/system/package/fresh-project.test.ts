/** Tests both packages as users get them: installed in a new project, compiled against, and run. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { findFreeBlock } from '../../../cluster/ports.ts';
import { present } from '../../../src/lib/base/assert.ts';
import { freePorts } from '../../support/free-ports.ts';
import { probe } from '../../support/probe.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { brokenLinks } from '../manual/links.ts';
import { SHIPPED_PAGES } from '../manual/pages.ts';
import { createInstalledProject, packClient, runIn } from './installed.ts';

const directory = temporaryDirectory();
const project = join(directory, 'project');
/** Has only `kvorum-client`. The other project has both packages. */
const clientProject = join(directory, 'client');
const TYPESCRIPTS = ['5.9', '7.0'];
const RESOLUTIONS = [
  ['nodenext', 'nodenext'],
  ['esnext', 'bundler'],
] as const;

const COUNTER = `import { command, defineMachine, field, query } from 'kvorum';

export const counter = defineMachine({
  name: 'counter',
  commands: {
    add: command({
      fields: { name: field.key({ max: 100 }), by: field.integer({ min: -1000, max: 1000 }) },
      apply: (records, { name, by }) => {
        const value = (records.get<number>(name) ?? 0) + by;
        records.put(name, value);
        return { result: value, events: [{ kind: 'changed', key: name, value }] };
      },
    }),
  },
  queries: {
    read: query({
      fields: { name: field.key({ max: 100 }) },
      answer: (records, { name }) => records.get<number>(name) ?? 0,
    }),
  },
});
`;

const PROGRAM = `import { connect } from 'kvorum';
import { counter } from './counter.js';

await using client = connect();
const { revision } = await client.kv.put('greeting', 'hi');
const text: string | undefined = (await client.kv.get('greeting'))?.text();
const calls = client.machine(counter);
const { result } = await calls.command({ kind: 'add', name: 'visits', by: 2 });
const refusal = await client.gateway.apply({ rotues: [] }, { base: 0 }).catch(String);
if (!String(refusal).includes('no such field')) throw new Error(String(refusal));
const total: number = result + (await calls.query({ kind: 'read', name: 'visits' })).result;
for await (const event of client.watch({ key: 'greeting', fromRevision: revision })) {
  console.log(text, event.kind, total);
  break;
}
`;

/** An application's module, which only knows the client's package. */
const DEFINITIONS = `import { type Client, Declined, defineCollection, defineJob, defineWorkflow, field } from 'kvorum-client';
import { z } from 'zod';

export const notes = defineCollection('notes', { schema: z.object({ id: z.number().min(2) }), key: 'id' });
export const double = defineJob('double', { fields: { by: field.integer() }, result: z.number() });
export const order = defineWorkflow('order', { result: z.boolean() });
export const addNote = (client: Client, id: number) => client.collection(notes).insert({ id });
export const decline = () => Promise.reject(new Declined('no'));
`;

/** A test of that module. */
const BOTH = `import { memoryStore } from 'kvorum/testing';
import { StepError, StoreError } from 'kvorum-client';
import type { JoinOptions } from 'kvorum-client/service';
import { counter } from './client-counter.js';
import { addNote, decline, double, order } from './definitions.js';

await using client = memoryStore({ machines: [counter] });
export const options: JoinOptions = { service: 'notes', store: client };
await addNote(client, 2);
const isRefused = await addNote(client, 1).catch((error: unknown) => error instanceof StoreError);
const { result } = await client.machine(counter).command({ kind: 'add', name: 'visits', by: 2 });
await using _jobs = client.job(double).work(({ by }) => 2 * by, { signals: false });
await using _runs = client.workflow(order).work(
  (_, run) => run.step('charge', decline, { attempts: 1 }).catch((error: unknown) => error instanceof StepError && !error.inDoubt),
  { signals: false },
);
await client.workflow(order).start({}, { id: 'one' });
const doubled: number = await client.job(double).result(await client.job(double).send({ by: result }));
console.log(isRefused, doubled, await client.workflow(order).result('one'));
`;

/** What the client's package may install at most, in packages and in bytes on disk. */
const CLIENT_BUDGET = { packages: 15, bytes: 13.5e6 };

const withClient = (text: string): string => text.replace("'kvorum'", "'kvorum-client'");

const run = (program: string, args: readonly string[], options: object = {}): Promise<string> =>
  runIn(project, program, args, options);

beforeAll(async () => {
  const compilers = TYPESCRIPTS.map((version) => `typescript${version}@npm:typescript@${version}`);
  mkdirSync(clientProject);
  const tarball = await packClient(clientProject);
  await createInstalledProject(project, ['@types/node@26', 'zod@4', ...compilers, tarball]);
  writeFileSync(join(project, 'counter.ts'), COUNTER);
  writeFileSync(join(project, 'program.ts'), PROGRAM);
  writeFileSync(join(project, 'client-counter.ts'), withClient(COUNTER));
  writeFileSync(join(project, 'definitions.ts'), DEFINITIONS);
  writeFileSync(join(project, 'both.ts'), BOTH);
  writeFileSync(join(clientProject, 'package.json'), '{ "private": true, "type": "module" }');
  writeFileSync(join(clientProject, 'counter.ts'), withClient(COUNTER));
  writeFileSync(join(clientProject, 'program.ts'), withClient(PROGRAM));
  writeFileSync(join(clientProject, 'required.cts'), "export { join } from 'kvorum-client/service';");
  await runIn(clientProject, 'npm', ['install', '--silent', '--no-audit', '--no-fund', tarball]);
});

test('kvorum-client installs only these packages, and no install script or native code', async () => {
  const lock = JSON.parse(readFileSync(join(clientProject, 'package-lock.json'), 'utf8'));
  const paths = Object.keys(lock.packages).slice(1);
  expect(paths.map((path) => path.replace('node_modules/', ''))).toEqual([
    ...['ciphers', 'curves', 'hashes', 'post-quantum'].map((name) => `@noble/${name}`),
    '@scure/base',
    'age-encryption',
    'kvorum-client',
    'undici',
    'ws',
  ]);
  expect(paths.length).toBeLessThanOrEqual(CLIENT_BUDGET.packages);
  expect(paths.filter((path) => lock.packages[path].hasInstallScript)).toEqual([]);
  const files = readdirSync(join(clientProject, 'node_modules'), { recursive: true, encoding: 'utf8' });
  expect(files.filter((file) => /\.(node|gyp)$/.test(file))).toEqual([]);
  const kibibytes = Number.parseInt(await runIn(clientProject, 'du', ['-sk', 'node_modules']), 10);
  expect(kibibytes * 1_024).toBeLessThanOrEqual(CLIENT_BUDGET.bytes);
});

test('kvorum-client lists every library that its bundle loads', () => {
  const installed = join(clientProject, 'node_modules/kvorum-client');
  const read = (path: string): string => readFileSync(join(installed, path), 'utf8');
  const modules = readdirSync(join(installed, 'dist/package')).filter((name) => name.endsWith('.js'));
  const loaded = modules.flatMap((name) =>
    Array.from(
      read(`dist/package/${name}`).matchAll(/(?:^import .*|\bimport\()"((?!node:)[@\w][^"]*)"/gm),
      ([, from]) => from,
    ),
  );
  expect(loaded).toContain('undici');
  expect(Object.keys(JSON.parse(read('package.json')).dependencies)).toEqual(expect.arrayContaining(loaded));
});

test('kvorum-client has every export of kvorum and kvorum/service, except the node', async () => {
  const program = `for (const entry of ['', '/service']) {
    const [whole, client] = await Promise.all(['kvorum', 'kvorum-client'].map((name) => import(name + entry)));
    console.log(Object.keys(whole).filter((name) => !(name in client)).join());
  }`;
  expect(await run(process.execPath, ['--input-type=module', '--eval', program])).toBe(
    'lineLog,nodeConfig,startNode',
  );
});

test('the package contains the manual, and all its links resolve', () => {
  const installed = join(project, 'node_modules/kvorum');
  expect(SHIPPED_PAGES.flatMap((page) => brokenLinks(installed, page))).toEqual([]);
});

test.each(TYPESCRIPTS.flatMap((version) => RESOLUTIONS.map((each) => [version, ...each] as const)))(
  'a strict program compiles with TypeScript %s, module %s and resolution %s',
  async (version, module, moduleResolution) => {
    const flags = ['--strict', '--exactOptionalPropertyTypes', '--target', 'es2022', '--types', 'node'];
    const how = [
      '--lib',
      'es2023,esnext.disposable',
      '--module',
      module,
      '--moduleResolution',
      moduleResolution,
    ];
    const tsc = join(project, 'node_modules', `typescript${version}`, 'bin/tsc');
    expect(await run(process.execPath, [tsc, ...flags, ...how, 'counter.ts', 'program.ts', 'both.ts'])).toBe(
      '',
    );
    const types = ['--typeRoots', join(project, 'node_modules/@types')];
    const files = ['counter.ts', 'program.ts', 'required.cts'];
    expect(await runIn(clientProject, process.execPath, [tsc, ...flags, ...how, ...types, ...files])).toBe(
      '',
    );
  },
);

test('the definitions and errors of kvorum-client work with kvorum/testing', async () => {
  expect(await run(process.execPath, ['both.js'])).toBe('true 4 true');
});

test("the sample program works with either package, and `kvorum api` serves the client's definitions", async () => {
  const port = present(await findFreeBlock(clusterPort(), 3), 'three ports are free');
  const endpoints = [0, 1, 2].map((n) => `127.0.0.1:${port + n}`).join(',');
  const env = { ...process.env, KVORUM_ENDPOINTS: endpoints };
  const cluster = ['--no', 'kvorum', 'cluster'];
  await run('npx', [
    ...cluster,
    'start',
    '--detach',
    '--port',
    String(port),
    '--machine',
    './client-counter.js',
  ]);
  const [apiPort] = await freePorts(1);
  const words = ['api', '--definitions', 'definitions.js', '--port', String(apiPort)];
  const api = spawn(join(project, 'node_modules/.bin/kvorum'), words, { cwd: project, env, stdio: 'ignore' });
  const exit = once(api, 'exit');
  try {
    expect(await run(process.execPath, ['program.js'], { env })).toBe('hi put 4');
    expect(await runIn(clientProject, process.execPath, ['program.js'], { env })).toBe('hi put 8');
    const post = (id: number) =>
      probe(`http://127.0.0.1:${apiPort}/v1/collections/notes/documents`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ id }),
      }).then(
        ({ status }) => status < 500 && status,
        () => false as const,
      );
    expect([await until('the API', () => post(2)), await post(1)]).toEqual([201, 400]);
  } finally {
    api.kill('SIGKILL');
    await exit;
    await run('npx', [...cluster, 'stop']);
  }
});
