import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { Etcd3 } from 'etcd3';
import { findFreeBlock } from '../../../cluster/ports.ts';
import { freePorts } from '../../support/free-ports.ts';
import { probe } from '../../support/probe.ts';
import { until } from '../../support/until.ts';
import { clusterPort } from '../../support/worker-ports.ts';

const ROOT = resolve(import.meta.dirname, '../../..');

/** Runs a command in a directory, and returns its output. On failure, the error contains all output. */
export async function runIn(
  directory: string,
  program: string,
  args: readonly string[],
  options: object = {},
): Promise<string> {
  try {
    const { stdout } = await promisify(execFile)(program, args, { cwd: directory, ...options });
    return stdout.trim();
  } catch (error) {
    const { stdout, stderr } = error as { readonly stdout: string; readonly stderr: string };
    throw new Error(`${program} ${args.join(' ')}\n${stdout}${stderr}`, { cause: error });
  }
}

/** Creates a new project, and installs this package in it as users get it, plus further npm packages. */
export async function createInstalledProject(project: string, packages: readonly string[]): Promise<void> {
  mkdirSync(project, { recursive: true });
  const tarball = await pack(dirname(project));
  await runIn(project, 'npm', ['init', '--yes']);
  await runIn(project, 'npm', ['pkg', 'set', 'type=module']);
  const quietly = ['--silent', '--no-audit', '--no-fund'];
  await runIn(project, 'npm', ['install', ...quietly, tarball, ...packages]);
}

/** Writes the package's tarball into a directory, and returns its path. */
export async function pack(directory: string): Promise<string> {
  await runIn(ROOT, 'npm', ['pack', '--silent', '--ignore-scripts', '--pack-destination', directory]);
  return join(directory, readdirSync(directory).find((name) => name.endsWith('.tgz')) ?? '');
}

/** Writes the tarball of `kvorum-client` into a directory, and returns its path. */
export async function packClient(directory: string): Promise<string> {
  await runIn(ROOT, process.execPath, ['cluster/build/setup.mjs', '--no-install', '--only', 'client']);
  const name = await runIn(directory, 'npm', ['pack', '--silent', join(ROOT, 'dist/client')]);
  return join(directory, name);
}

/**
 * Starts three nodes with a project's command, and puts a value. Returns the value as `get` and `watch` report it.
 *
 * @param more - runs before the cluster stops; its results are appended
 */
export async function putGetAndWatch(
  project: string,
  value: string,
  more?: (project: string, endpoints: string) => Promise<readonly string[]>,
): Promise<readonly string[]> {
  const program = join(project, 'node_modules/.bin/kvorum');
  const port = String(await findFreeBlock(clusterPort(), 3));
  const endpoints = await runIn(project, program, [
    'cluster',
    'start',
    '--detach',
    '--no-consul',
    '--port',
    port,
  ]);
  const flags = ['--json', '--endpoints', endpoints, '--timeout', '60s'];
  try {
    const { revision } = JSON.parse(await runIn(project, program, ['put', 'key', value, ...flags]));
    const read = await runIn(project, program, ['get', 'key', ...flags]);
    const watch = spawn(program, ['watch', 'key', '--from-rev', String(revision), ...flags], {
      cwd: project,
    });
    const [event] = await once(createInterface(watch.stdout), 'line');
    watch.kill();
    const values = [read, event].map((text) => JSON.parse(text).value);
    return [...values, ...((await more?.(project, endpoints)) ?? [])];
  } finally {
    await runIn(project, program, ['cluster', 'stop']);
  }
}

/** Reads the key of `putGetAndWatch` with the features that load further dependencies: the gateway, the etcd API and an encrypted backup. */
export async function readWithDependencies(project: string, endpoints: string): Promise<readonly string[]> {
  const program = join(project, 'node_modules/.bin/kvorum');
  const options = {
    cwd: project,
    env: { ...process.env, KVORUM_ENDPOINTS: endpoints, KVORUM_TIMEOUT: '60s' },
  };
  const kvorum = (line: string) => runIn(project, program, line.split(' '), options);
  const [api, gateway, etcd] = await freePorts(3);
  const routes = `routes: [{ path: /v1/*, to: api }]\nservices: { api: { urls: ['http://127.0.0.1:${api}'] } }`;
  writeFileSync(join(project, 'gateway.yaml'), `shop: false\n${routes}\n`);
  const servers = [
    `api --port ${api}`,
    `gateway start --settings gateway.yaml --port ${gateway}`,
    `etcd start --listen 127.0.0.1:${etcd}`,
  ].map((line) => spawn(program, line.split(' '), { ...options, stdio: 'ignore' }));
  const exits = servers.map((server) => once(server, 'exit'));
  try {
    const proxied = (await pollJson(`http://127.0.0.1:${gateway}/v1/keys/key`)) as { value: string };
    await pollJson(`http://127.0.0.1:${etcd}/health`);
    const client = new Etcd3({ hosts: `127.0.0.1:${etcd}` });
    const fromEtcd = await client
      .get('key')
      .string()
      .finally(() => client.close());
    const identity = await generateX25519Identity();
    writeFileSync(join(project, 'backup.key'), identity);
    await kvorum(`backup save keys.age --recipient ${await identityToRecipient(identity)}`);
    await kvorum('delete key');
    await kvorum('backup restore keys.age --prefix key --identity backup.key --yes');
    return [proxied.value, fromEtcd!, await kvorum('get key')];
  } finally {
    for (const server of servers) server.kill('SIGKILL');
    await Promise.all(exits);
  }
}

/** Resolves with the body of the first successful response, while the server starts. */
function pollJson(url: string): Promise<unknown> {
  return until(url, async () => {
    const response = await probe(url).catch(() => undefined);
    return response?.ok === true && response.json();
  });
}
