/** Runs the guide's code in projects of Next.js and NestJS that install the package. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { clientOf } from '../../client/fixture.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { codeBlocks, FRAMEWORKS } from '../manual/pages.ts';
import { createInstalledProject, runIn } from '../package/installed.ts';

const COMMON = ['zod@4', 'typescript@5', '@types/node@26'];
const NEXT = ['next@16.5.3', 'react@19', 'react-dom@19', '@types/react@19'];
const NEST = [
  ...['common', 'core', 'platform-express', 'testing'].map((name) => `@nestjs/${name}@12`),
  'class-validator@0.15',
  'class-transformer@0.5',
  'jest@30',
];
const LAYOUT =
  'export default ({ children }: { children: React.ReactNode }) => <html><body>{children}</body></html>;';

/** Creates a project with the guide's files whose paths match, and further ones. */
async function createProject(
  packages: readonly string[],
  paths: RegExp,
  more: Record<string, string>,
): Promise<string> {
  const project = join(temporaryDirectory(), 'app');
  await createInstalledProject(project, [...COMMON, ...packages]);
  const files = codeBlocks(FRAMEWORKS).map(({ file = '', text }) => [file, text] as const);
  for (const [file, text] of [...files.filter(([path]) => paths.test(path)), ...Object.entries(more)]) {
    mkdirSync(dirname(join(project, file)), { recursive: true });
    writeFileSync(join(project, file), text);
  }
  return project;
}

function environmentOf(cluster: InProcessCluster): NodeJS.ProcessEnv {
  return {
    ...process.env,
    NODE_ENV: 'production',
    NEXT_TELEMETRY_DISABLED: '1',
    KVORUM_ENDPOINTS: cluster.address(1),
  };
}

async function serve(script: string, cluster: InProcessCluster) {
  const [port] = await freePorts(1);
  const env = { ...environmentOf(cluster), PORT: String(port), HOST: '127.0.0.1', HOSTNAME: '127.0.0.1' };
  const child = spawn(process.execPath, [script], {
    cwd: dirname(script),
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const exited = once(child, 'exit');
  onTestFinished(() => void child.kill('SIGKILL'));
  const url = `http://127.0.0.1:${port}`;
  const page = await until('the server', () =>
    fetch(url).then(
      (response) => response.text(),
      () => undefined,
    ),
  );
  return { url, page, stop: () => (child.kill('SIGTERM'), exited) };
}

test('Next.js: in the standalone build, a server action sends a job whose result reaches the live list', async () => {
  const project = await createProject(NEXT, /^(?!src\/)/, { 'app/layout.tsx': LAYOUT });
  await using cluster = await InProcessCluster.start(1);
  const output = await runIn(project, 'sh', ['-c', 'node_modules/.bin/next build 2>&1'], {
    env: environmentOf(cluster),
  });
  expect(output).not.toMatch(/warning/i);
  // There it cannot find the project's packages.
  const deployed = join(temporaryDirectory(), 'deployed');
  renameSync(join(project, '.next/standalone'), deployed);
  const { url, page, stop } = await serve(join(deployed, 'server.js'), cluster);

  const live = await fetch(`${url}/live`);
  const body = new FormData();
  body.set(/\$ACTION_ID_\w+/.exec(page)![0], '');
  body.set('text', 'buy more milk');
  expect(await (await fetch(url, { method: 'POST', body, headers: { origin: url } })).text()).toContain(
    '<li>buy more milk</li>',
  );
  let events = '';
  for await (const text of live.body!.pipeThrough(new TextDecoderStream()))
    if ((events += text).includes('"words":3')) break;
  expect(events).toMatch(/^data: \[\]\n\n.*"words":3/s);
  await stop();
}, 600_000);

test('NestJS: a DTO keeps the fields that it omits, on a cluster and under Jest', async () => {
  const compilerOptions = {
    module: 'nodenext',
    target: 'es2023',
    strict: true,
    skipLibCheck: true,
    experimentalDecorators: true,
    emitDecoratorMetadata: true,
    outDir: 'dist',
  };
  const project = await createProject(NEST, /^src\//, {
    'tsconfig.json': JSON.stringify({ compilerOptions }),
  });
  await runIn(project, 'node_modules/.bin/tsc', []);
  await using cluster = await InProcessCluster.start(1);
  const env = { ...environmentOf(cluster), NODE_OPTIONS: '--experimental-vm-modules' };
  const words = [
    '--json',
    '--rootDir=dist',
    '--transform={}',
    '--testTimeout=60000',
    `--cacheDirectory=${temporaryDirectory()}`,
  ];
  expect(JSON.parse(await runIn(project, 'node_modules/.bin/jest', words, { env }))).toMatchObject({
    numPassedTests: 1,
  });

  const users = defineCollection('users', { schema: z.looseObject({ id: z.string() }), key: 'id' });
  await clientOf([cluster.address(1)])
    .collection(users)
    .insert({ id: 'u1', name: 'Ann', phone: '123' });
  const { url, stop } = await serve(join(project, 'dist/main.js'), cluster);
  const response = await fetch(`${url}/users/u1`, {
    method: 'PATCH',
    headers: { 'content-type': 'application/json' },
    body: '{"name":"Anna"}',
  });
  expect(await response.json()).toEqual({ id: 'u1', name: 'Anna', phone: '123' });
  expect(await stop()).toEqual([null, 'SIGTERM']);
}, 600_000);
