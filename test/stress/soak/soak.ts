/**
 * `npm run stress -- soak [--minutes N]`: runs three nodes and a continuous backup under a load with a constant amount of
 * data. Exits with 1 if memory, file descriptors or disk use keep growing, or if a call fails. Needs Linux.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { programPath } from '../../../cluster/spawn-process.ts';
import { connect } from '../../../src/client/client.ts';
import { freePorts } from '../../support/free-ports.ts';
import { keepsGrowing } from './growth.ts';
import { SoakLoad } from './soak-load.ts';

const MINUTE_MS = 60_000;
const SAMPLE_MS = 5_000;
const MIB = 1024 * 1024;
/** Short retention, so that the log, the history and the backups all reach their limits during the warm-up. */
const NODE_FLAGS = [
  '--limit',
  'logEntriesMax=5000',
  '--limit',
  'logEntriesKept=1000',
  '--limit',
  `logSegmentBytes=${MIB}`,
];
const KEEP = ['hourly', 'daily', 'weekly', 'monthly'].flatMap((period) => [`--keep-${period}`, '0']);
const BACKUP_FLAGS = ['--continuous', '--every', '1m', '--keep-last', '2', '--keep-log', '2m', ...KEEP];

interface Curve {
  readonly name: string;
  /** Growth that is still noise, in the curve's unit. */
  readonly slack: number;
  readonly read: () => number;
  readonly values: number[];
}

const flags = scriptFlags('stress -- soak', { minutes: { type: 'string', default: '45' } });
const directory = mkdtempSync(join(tmpdir(), 'kvorum-soak-'));
const endpoints = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
const members = endpoints.map((endpoint, at) => `${at + 1}=${endpoint}`).join(',');
const processes = new Map(
  ['1', '2', '3'].map((id) => {
    const args = [
      'node',
      '--id',
      id,
      '--members',
      members,
      '--cluster-id',
      'soak',
      '--dir',
      join(directory, `n${id}`),
    ];
    return [`n${id}`, start([...args, ...NODE_FLAGS])];
  }),
);
try {
  process.exitCode = (await soak(Number(flags.minutes))) ? 0 : 1;
} finally {
  for (const child of [...processes.values()].reverse()) if (child.kill()) await once(child, 'exit');
  rmSync(directory, { recursive: true });
}

async function soak(minutes: number): Promise<boolean> {
  await using client = connect(endpoints, { timeoutMs: MINUTE_MS });
  await client.past.keep({ ageMs: MINUTE_MS });
  mkdirSync(join(directory, 'backup'), { mode: 0o700 });
  const to = ['--to', join(directory, 'backup'), '--endpoints', endpoints.join(',')];
  processes.set('backup', start(['backup', 'run', ...to, ...BACKUP_FLAGS]));
  const load = new SoakLoad(endpoints);
  const curves = [...processes].flatMap(([name, { pid = 0 }]) => [
    ...processCurves(name, pid),
    { name: `${name} disk, MiB`, slack: 4, read: () => bytesIn(join(directory, name)) / MIB, values: [] },
  ]);
  curves.push(...processCurves('client', process.pid));
  for (let passedMs = SAMPLE_MS; passedMs <= minutes * MINUTE_MS; passedMs += SAMPLE_MS) {
    await sleep(SAMPLE_MS);
    for (const { read, values } of curves) values.push(read());
    if (passedMs % MINUTE_MS === 0)
      console.info(`${passedMs / MINUTE_MS} min: ${JSON.stringify(load.counts)}`);
  }
  await load.stop();
  const statuses = await Promise.all(endpoints.map((endpoint) => client.status(endpoint)));
  if (!statuses.some(({ counts }) => (counts['backupLogAgeMs'] ?? Infinity) < MINUTE_MS))
    load.failures.push('the continuous backup has stopped');
  console.table(Object.fromEntries(curves.map((curve) => [curve.name, summaryOf(curve)])));
  for (const failure of load.failures.slice(0, 10)) console.error(failure);
  const growing = curves.filter(({ values, slack }) => keepsGrowing(values, slack));
  console.info(
    `${minutes} min: ${growing.length} of ${curves.length} curves keep growing, ${load.failures.length} calls failed`,
  );
  return growing.length + load.failures.length === 0;
}

function start(words: readonly string[]): ChildProcess {
  return spawn(process.execPath, [programPath(), ...words], { stdio: ['ignore', 'ignore', 'inherit'] });
}

function processCurves(name: string, pid: number): readonly Curve[] {
  const residentKib = (): number =>
    Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
  return [
    { name: `${name} memory, MiB`, slack: 4, read: () => residentKib() / 1024, values: [] },
    {
      name: `${name} file descriptors`,
      slack: 2,
      read: () => readdirSync(`/proc/${pid}/fd`).length,
      values: [],
    },
  ];
}

/** Returns the size of all files in a directory, in which files come and go meanwhile. */
function bytesIn(directory: string): number {
  try {
    return readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0)
      .reduce((sum, bytes) => sum + bytes, 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0;
    throw error;
  }
}

function summaryOf({ values, slack }: Curve): object {
  const at = (share: number): number => Math.round(values[Math.round(share * (values.length - 1))] ?? 0);
  const peak = Math.round(Math.max(...values));
  return {
    first: at(0),
    'after 1/3': at(1 / 3),
    'after 2/3': at(2 / 3),
    last: at(1),
    peak,
    grows: keepsGrowing(values, slack),
  };
}
