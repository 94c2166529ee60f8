/** A developer's first steps, with real nodes on the system that runs this file. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { connect, nodeConfig, startNode } from '../../../src/index.ts';
import { signal } from '../../../src/lib/platform/process-identity.ts';
import { PROGRAM, startNode as startProcess } from '../../cli/run-cli.ts';
import { freePorts } from '../../support/free-ports.ts';
import { TIMEOUT_MS, until } from '../../support/until.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { readPage } from '../manual/pages.ts';
import { isAlive, Project } from './project.ts';

const LIBRARY = new URL('../../../dist/package/index.js', import.meta.url).href;

function createProject(files?: Readonly<Record<string, string>>): Project {
  const project = new Project(files);
  onTestFinished(async () => {
    await project.start('cluster stop').ended;
  });
  return project;
}

const clusterOf = ({ path }: Project): LocalCluster => LocalCluster.open({ path: join(path, '.kvorum') });

/** Removes what differs between runs: numbers, and the widths of columns. */
const shapeOf = (text: string): string => text.replaceAll(/\d+/g, '0').replaceAll(/ +/g, ' ').trim();

test("the README's tour prints what it shows, and a stop leaves no process", async () => {
  const project = createProject();
  const tour = /```console\n\$ ([^]*?)```/.exec(readPage('README.md'))![1]!;
  // The README refers to this page for the registry and the shop.
  const sequel = /```console\n(\$ npx kvorum service [^]*?)```/.exec(
    readPage('src/docs/start/local-cluster.md'),
  )![1]!;
  const [first, ...steps] = (tour + sequel).split(/^\$ npx kvorum /m);
  await project.run(first!.trim().replace('npm start --', `cluster start --shop --port ${clusterPort()}`));
  expect(steps.length).toBeGreaterThan(5);
  for (const step of steps) {
    const [typed = '', ...documented] = step.trim().split('\n');
    const line = typed.replace(/ +#.*/, '');
    const fails = documented[0]!.startsWith('error:');
    const command = project.start(fails ? `${line} --timeout 15s` : line);
    if (line.startsWith('watch')) {
      await until('both events', () => command.stdout().includes('hello'));
      command.process.kill();
    }
    const { status, stdout, stderr } = await command.ended;
    // Only a terminal gets these notes, and the README's columns of an order.
    const expected = line.startsWith('shop') ? ['Blue mug 2 2500 created'] : documented;
    for (const text of expected.filter((each) => !/Ctrl-C|stays in rotation/.test(each)))
      expect(shapeOf(stdout + stderr), `${line} exited with ${status}: ${stderr}`).toContain(shapeOf(text));
  }
  const pids = clusterOf(project).parts.flatMap(({ process }) =>
    process.state === 'running' ? process.identity!.pid : [],
  );
  expect(pids.length).toBeGreaterThan(4);
  await project.run('cluster stop');
  await until('the exit of all processes', () => !pids.some(isAlive));
});

test('all nodes are killed under writes and restarted, and keep each acknowledged write', async () => {
  const project = createProject();
  await project.run(`cluster start --detach --port ${clusterPort()}`);
  const cluster = clusterOf(project);
  await using client = connect(cluster.endpoints, { timeoutMs: 3 * TIMEOUT_MS });
  const acknowledged: string[] = [];
  const write = async (writer: number): Promise<void> => {
    for (let at = 0; at < 50; at++) {
      const key = `${writer}/${at}`;
      await client.kv.put(key, key);
      if (acknowledged.push(key) !== 200) continue;
      for (const { id } of cluster.nodes)
        expect(signal(cluster.processFor(id).identity!, 'SIGKILL')).toBe(true);
    }
  };
  await Promise.all(Array.from({ length: 8 }, (_, writer) => write(writer)));
  const values = await Promise.all(acknowledged.map(async (key) => (await client.kv.get(key))?.text()));
  expect(values).toEqual(acknowledged);
});

test('a node exits if its command dies before it has written the PID file', async () => {
  const project = createProject({
    'die.cjs': `const children = require('node:child_process');
      const { spawn } = children;
      children.spawn = (...args) => {
        require('node:fs').writeFileSync('pid', String(spawn(...args).pid));
        process.kill(process.pid, 'SIGKILL');
      };`,
  });
  const line = `cluster start --detach --nodes 1 --no-consul --port ${clusterPort()}`;
  await startProcess(['--require', './die.cjs', PROGRAM, ...line.split(' ')], {
    cwd: project.path,
    env: process.env as Record<string, string>,
  }).ended;
  const pid = Number(readFileSync(join(project.path, 'pid'), 'utf8'));
  await until('the exit of the node', () => !isAlive(pid));
  expect(readFileSync(clusterOf(project).processFor(1).logPath, 'utf8')).toBe('');
  await project.run(line);
});

test('`dev -- npm test` runs the script beside a node, and stops that gracefully', async () => {
  const project = createProject({
    'package.json': '{ "scripts": { "test": "node test.mjs" } }',
    'test.mjs': `import { connect } from '${LIBRARY}';
      const client = connect();
      await client.kv.put('a', 'tested', { timeoutMs: ${TIMEOUT_MS} });
      console.log('stored');
      await client.close();`,
  });
  const [port] = await freePorts(1);
  expect(await project.run(`dev --port ${clusterPort()} --dashboard-port ${port} -- npm test`)).toContain(
    'stored',
  );
  expect(readFileSync(clusterOf(project).processFor(1).logPath, 'utf8')).toContain('SIGTERM');
});

test('`cluster stop` ends a `dev` in the foreground', async () => {
  const project = createProject();
  const [port] = await freePorts(1);
  const dev = project.start(`dev --port ${clusterPort()} --dashboard-port ${port}`);
  await until('the node', () => dev.stderr().includes('is ready'));
  await project.run('cluster stop');
  expect(await dev.ended).toMatchObject({ status: 0 });
});

test('startNode() locks its directory, and keeps its data through an interrupted opening', async () => {
  const project = new Project();
  const address = `127.0.0.1:${clusterPort()}`;
  const directory = join(project.path, 'data');
  const config = nodeConfig({ id: 1, clusterId: 'c', members: [{ id: 1, address }], directory });
  let node = await startNode(config);
  onTestFinished(() => node.stop());
  await using client = connect(address, { timeoutMs: TIMEOUT_MS });
  const value = 'a'.repeat(1_000_000);
  await client.kv.put('large', value);
  expect((await project.start('node --dir data').ended).stderr).toContain('DIRECTORY_LOCKED');
  await node.stop();
  writeFileSync(join(directory, 'state', 'opening'), '');
  node = await startNode(config);
  expect((await client.kv.get('large'))?.text()).toBe(value);
});

test('processes that contend for a lock get no error, and hold it one at a time', async () => {
  const project = new Project({
    count: '0',
    'count.mjs': `import { readFileSync, writeFileSync } from 'node:fs';
      import { setTimeout } from 'node:timers/promises';
      import { lockDirectory } from '${new URL('../../../src/lib/files/lock-directory.ts', import.meta.url).href}';
      for (let left = 100; left > 0; await setTimeout(1)) {
        const lock = await lockDirectory('lock');
        if (lock === undefined) continue;
        writeFileSync('count', String(Number(readFileSync('count', 'utf8')) + 1));
        await lock.release();
        left--;
      }`,
  });
  const options = { cwd: project.path, env: process.env as Record<string, string> };
  for (const { ended } of [1, 2, 3].map(() => startProcess(['count.mjs'], options)))
    expect(await ended).toMatchObject({ status: 0, stderr: '' });
  expect(readFileSync(join(project.path, 'count'), 'utf8')).toBe('300');
});
