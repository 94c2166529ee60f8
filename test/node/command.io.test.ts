/** `kvorum node` as a process: its exit codes and its output. */

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { freePorts } from '../support/free-ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/until.ts';

let directory: string;
let port: number;

beforeAll(async () => {
  directory = temporaryDirectory();
  [port = 0] = await freePorts(1);
});

interface Run {
  /** Everything that the process has written to stderr. */
  text: string;
  code: number | undefined;
  kill(signal: 'SIGTERM' | 'SIGINT' | 'SIGKILL'): void;
}

function run(flags: readonly string[], env: Readonly<Record<string, string>> = {}): Run {
  const program = new URL('../../dist/package/kvorum.js', import.meta.url).pathname;
  const child = spawn(process.execPath, [program, 'node', ...flags], { env: { ...process.env, ...env } });
  const state: Run = { text: '', code: undefined, kill: (signal) => void child.kill(signal) };
  child.stderr.on('data', (data: Buffer) => (state.text += data.toString()));
  child.on('close', (code, signal) => (state.code = code ?? (signal === null ? -1 : 128)));
  return state;
}

const ended = (child: Run): Promise<number> => until(`the end, after ${child.text}`, () => child.code);
const flags = (): readonly string[] => [
  '--id=1',
  `--members=1=127.0.0.1:${port}`,
  '--cluster-id=c',
  `--dir=${join(directory, 'n1')}`,
];

test('a node starts from flags, logs JSON, and exits with status 0 on a signal', async () => {
  const node = run(flags());
  await until('it leads', () => node.text.includes('"role":"leader"') || undefined);
  const second = run(flags());
  expect(await ended(second)).toBe(4);
  expect(second.text).toContain('DIRECTORY_LOCKED');
  const other = run([...flags().slice(0, 3), `--dir=${join(directory, 'n2')}`]);
  expect(await ended(other)).toBe(5);
  expect(other.text).toContain('PORT_IN_USE');
  node.kill('SIGTERM');
  expect(await ended(node)).toBe(0);
  const lines = node.text.trimEnd().split('\n');
  const events = lines.map((line) => (JSON.parse(line) as { event: string }).event);
  expect(events.slice(0, 1)).toEqual(['node started']);
  expect(events.at(-1)).toBe('stopped');
});

test('environment variables can replace flags, and flags take precedence', async () => {
  const env = {
    KVORUM_ID: '9',
    KVORUM_MEMBERS: `1=127.0.0.1:${port}`,
    KVORUM_CLUSTER_ID: 'c',
    KVORUM_DIR: join(directory, 'n3'),
    KVORUM_LOG: 'text',
  };
  const wrong = run([], env);
  expect(await ended(wrong)).toBe(3);
  expect(wrong.text).toContain('CONFIG_INVALID');
  const right = run(['--id=1'], env);
  await until('it leads', () => right.text.includes('role=leader') || undefined);
  right.kill('SIGINT');
  expect(await ended(right)).toBe(0);
});

test('invalid flags make the node exit with status 2', async () => {
  for (const wrong of [['--nonsense'], ['--id=x'], ['--members=nothing'], ['--id=1']]) {
    expect(await ended(run(wrong))).toBe(2);
  }
});

/** Calls a node's fault-injection route. Returns the response status; undefined while the node is not listening. */
async function faults(): Promise<number | undefined> {
  try {
    const { status } = await fetch(`http://127.0.0.1:${port}/faults`, { method: 'POST', body: '{}' });
    return status;
  } catch {
    return undefined;
  }
}

test("a flag's environment variable enables it with a value such as `1`, but not with `false`", async () => {
  for (const [value, status] of [
    ['false', 403],
    ['1', 200],
  ] as const) {
    const node = run(flags(), { KVORUM_ALLOW_FAULTS: value });
    expect(await until('an answer', faults)).toBe(status);
    node.kill('SIGTERM');
    expect(await ended(node)).toBe(0);
  }
  const unsure = run(flags(), { KVORUM_ALLOW_FAULTS: 'maybe' });
  expect(await ended(unsure)).toBe(2);
  expect(unsure.text).toContain('KVORUM_ALLOW_FAULTS must be true or false, not "maybe"');
});
