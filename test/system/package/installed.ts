import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { findFreeBlock } from '../../../cluster/ports.ts';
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

/** Starts three nodes with a project's command, and puts a value. Returns the value as `get` and `watch` report it. */
export async function putGetAndWatch(project: string, value: string): Promise<readonly string[]> {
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
    return [read, event].map((text) => JSON.parse(text).value);
  } finally {
    await runIn(project, program, ['cluster', 'stop']);
  }
}
