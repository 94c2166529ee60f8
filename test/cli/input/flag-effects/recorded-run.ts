/** Runs command lines, each on its own copy of one store, and records all that they do. */

import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { inspect, isDeepStrictEqual } from 'node:util';
import { isObject } from '../../../../src/lib/base/is-object.ts';
import type { CommandFrame } from '../../../../src/wire/client-frames.ts';
import { ScriptedCluster } from '../../../client/scripted-cluster.ts';
import { runInTest } from '../../run-cli.ts';

/** The store and the files with which every run starts. */
export interface Fixture {
  readonly commands: readonly CommandFrame[];
  /** Directory with a subdirectory `files`, which each run copies. */
  readonly directory: string;
}

export interface RecordedRun {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** Each field of a request, each word of the output and each file, by its position. */
  readonly fields: ReadonlyMap<string, string>;
}

/** Fields of frames that number a request or carry its remaining time. */
const BOOKKEEPING: readonly string[] = ['request', 'session', 'timeLeftMs', 'writesLeftMs'];

const RAFT_REQUESTS: readonly string[] = ['member-change', 'member-check', 'leader-transfer', 'skip-entry'];

export async function startCluster(): Promise<ScriptedCluster> {
  const cluster = await ScriptedCluster.start(1);
  cluster.wallMs = () => Date.now();
  // The fake nodes have no Raft, so they refuse changes of the membership. The request is recorded all the same.
  cluster.fault = ({ kind }) => (RAFT_REQUESTS.includes(kind) ? 'DENIED' : undefined);
  return cluster;
}

export function runAt(
  cluster: ScriptedCluster,
  args: readonly string[],
  cwd: string,
): ReturnType<typeof runInTest> {
  const env = { KVORUM_PASSWORD: 'correct horse battery', XDG_CONFIG_HOME: cwd };
  return runInTest(args, { endpoints: cluster.endpoints, cwd, env });
}

export async function recordRun(
  { commands, directory }: Fixture,
  args: readonly string[],
): Promise<RecordedRun> {
  const cwd = join(directory, 'run');
  cpSync(join(directory, 'files'), cwd, { recursive: true });
  const cluster = await startCluster();
  try {
    for (const command of commands) cluster.command(command);
    const { status, stdout, stderr } = await runAt(cluster, args, cwd);
    const requests = cluster.seen
      .map(({ frame }) => frame)
      .filter((frame) => frame.kind !== 'hello' && frame.kind !== 'ping' && frame.kind !== 'unwatch')
      .filter((frame) => !('machine' in frame) || !frame.machine.includes('session'))
      .map((frame) => Object.entries(frame).filter(([name]) => !BOOKKEEPING.includes(name)))
      // How often a command polls depends on the host's speed.
      .filter((fields, at, all) => !isDeepStrictEqual(fields, all[at - 1]));
    const files = readdirSync(cwd, { withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ name }) => [name, readFileSync(join(cwd, name), 'latin1')]);
    const words = [stdout, stderr].map((text) => text.split('\n').map((line) => line.split(/[ ,]+/)));
    return { status, stdout, stderr, fields: new Map(flatten({ status, requests, files, words }, '')) };
  } finally {
    await cluster.close();
    rmSync(cwd, { recursive: true });
  }
}

/** Returns the positions at which two runs differ. */
export function findDifferences(
  { fields: one }: RecordedRun,
  { fields: other }: RecordedRun,
): readonly string[] {
  return [...new Set([...one.keys(), ...other.keys()])].filter((path) => one.get(path) !== other.get(path));
}

function flatten(value: unknown, path: string): readonly (readonly [string, string])[] {
  if (!isObject(value) || value instanceof Uint8Array)
    return [[path, inspect(value, { maxArrayLength: null, maxStringLength: null })]];
  return Object.entries(value).flatMap(([name, inner]) => flatten(inner, `${path}/${name}`));
}
