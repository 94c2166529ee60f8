/** Tests the package as users get it: installed in a new project, compiled against, and run. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { findFreeBlock } from '../../../cluster/ports.ts';
import { present } from '../../../src/lib/base/assert.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { brokenLinks } from '../manual/links.ts';
import { SHIPPED_PAGES } from '../manual/pages.ts';
import { createInstalledProject, runIn } from './installed.ts';

const directory = temporaryDirectory();
const project = join(directory, 'project');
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
const total: number = result + (await calls.query({ kind: 'read', name: 'visits' })).result;
for await (const event of client.watch({ key: 'greeting', fromRevision: revision })) {
  console.log(text, event.kind, total);
  break;
}
`;

const run = (program: string, args: readonly string[], options: object = {}): Promise<string> =>
  runIn(project, program, args, options);

beforeAll(async () => {
  const compilers = TYPESCRIPTS.map((version) => `typescript${version}@npm:typescript@${version}`);
  await createInstalledProject(project, ['@types/node@26', ...compilers]);
  writeFileSync(join(project, 'counter.ts'), COUNTER);
  writeFileSync(join(project, 'program.ts'), PROGRAM);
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
    expect(await run(process.execPath, [tsc, ...flags, ...how, 'counter.ts', 'program.ts'])).toBe('');
  },
);

test('the sample program works with a cluster', async () => {
  const port = present(await findFreeBlock(clusterPort(), 3), 'three ports are free');
  const endpoints = [0, 1, 2].map((n) => `127.0.0.1:${port + n}`).join(',');
  const env = { ...process.env, KVORUM_ENDPOINTS: endpoints };
  const cluster = ['--no', 'kvorum', 'cluster'];
  await run('npx', [...cluster, 'start', '--detach', '--port', String(port), '--machine', './counter.js']);
  try {
    expect(await run(process.execPath, ['program.js'], { env })).toBe('hi put 4');
  } finally {
    await run('npx', [...cluster, 'stop']);
  }
});
