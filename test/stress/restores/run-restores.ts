import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { type LogRange, recoverable } from '../../../src/core/machine/features/backup/backup-requests.ts';
import { present } from '../../../src/lib/base/assert.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { sleep } from '../../../src/lib/process/retry.ts';
import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import { listSegments, type SegmentFile } from '../../../src/operations/backup/log/segment-names.ts';
import { DiskStorage } from '../../../src/operations/backup/storage/disk-storage.ts';
import { until } from '../../support/until.ts';
import { kvorum, launch } from '../../system/processes/command.ts';
import { untilReady } from '../nemesis/faults/operator.ts';
import { StandaloneNode } from '../nemesis/standalone-node.ts';
import { type Contents, ModelledLoad } from './modelled-load.ts';

export interface RestoresOptions {
  /** Directory for the data, the backups and the logs. */
  readonly path: string;
  readonly firstPort: number;
  /** How often the leader and the backup process are each killed. */
  readonly kills: number;
  /** Number of random revisions to restore. Every second one is inside a batch. */
  readonly restores: number;
  /** Whether to release a killed backup process's locks, instead of waiting 20 s for them to expire. */
  readonly breaksLocks: boolean;
  readonly seed: number;
  readonly say: (line: string) => void;
}

export interface RestoresResult {
  readonly changes: number;
  readonly segments: number;
  /** The revisions that were restored and compared with the model. */
  readonly restored: readonly number[];
  readonly problems: readonly string[];
}

const TIMEOUT_MS = 120_000;
const MODULE = join(import.meta.dirname, 'ledger.ts');
const LOCKS = ['', '/log', '/at-work'].map((name) => `kvorum/backup/main${name}`);

/**
 * Runs continuous backup under load while leaders and backup processes are killed. Then restores random revisions with
 * the real command, starts a node on each, and compares it with a model. At last it damages and deletes a segment.
 */
export async function runRestores(options: RestoresOptions): Promise<RestoresResult> {
  const { path, firstPort, say } = options;
  const random = new SeededRandom(options.seed);
  const backupDirectory = join(path, 'backups');
  mkdirSync(backupDirectory);
  const nodeFlags = [`--machine=${MODULE}`];
  const cluster = await LocalCluster.create({ path: join(path, 'cluster'), firstPort, size: 3, nodeFlags });
  const client = connect(cluster.endpoints, { timeoutMs: TIMEOUT_MS });
  const load = new ModelledLoad(client, random);
  try {
    await cluster.start();
    await loadUnderFaults({ ...options, cluster, client, backupDirectory }, load);
    const { logRanges = [], runs } = await new BackupsClient(client).list();
    await client.close();
    await cluster.killAll();
    const problems = logRanges.length === 1 ? [] : [`the log has ${logRanges.length - 1} gaps`];
    const { from, to } = present(logRanges.map(recoverable)[0], 'the log has a full backup');
    // A full backup may also contain changes that follow its revision and create none.
    const isExact = (revision: number): boolean => runs.every((run) => run.revision !== revision);
    const check = new RestoreCheck(path, cluster.addressOf(1), load);
    const restored: number[] = [];
    while (restored.length < options.restores) {
      const isInBatch = restored.length % 2 === 0;
      const revision = isInBatch
        ? random.pick(load.insideBatches)
        : random.integer(from.revision, to.revision);
      if (!isExact(revision)) continue;
      const found = await check.differences(backupDirectory, revision);
      say(`revision ${revision}${isInBatch ? ', inside a batch' : ''}: ${found.length} differences`);
      problems.push(...found);
      restored.push(revision);
    }
    const segments = (await listSegments(new DiskStorage(), join(backupDirectory, 'log'))).length;
    const first = present(
      runs.findLast(({ fault }) => fault === undefined),
      'there is a full backup',
    );
    problems.push(...(await check.damage(join(backupDirectory, first.file))));
    return { changes: load.changes, segments, restored, problems };
  } finally {
    await client.close();
    await cluster.killAll();
  }
}

interface Field extends RestoresOptions {
  readonly cluster: LocalCluster;
  readonly client: Client;
  readonly backupDirectory: string;
}

async function loadUnderFaults(field: Field, load: ModelledLoad): Promise<void> {
  const { path, cluster, client, backupDirectory, kills, say } = field;
  const args = [
    'backup',
    'run',
    '--to',
    backupDirectory,
    '--keep-last',
    '9',
    '--endpoints',
    cluster.endpoints.join(','),
  ];
  const start = (): ChildProcess => {
    const child = launch([...args, '--continuous']);
    child.stderr?.on('data', (text: Buffer) => appendFileSync(join(path, 'backup.log'), text));
    return child;
  };
  const range = async (): Promise<LogRange | undefined> =>
    (await new BackupsClient(client).list()).logRanges?.at(-1);
  const shipped = async (): Promise<void> => {
    const { revision } = await client.kv.put('marker', '');
    const wait = { what: `revision ${revision} in the backup`, timeoutMs: TIMEOUT_MS };
    await until(wait, async () => ((await range())?.to?.revision ?? 0) >= revision);
  };
  await load.prepare();
  await until({ what: 'the custom state machine', timeoutMs: TIMEOUT_MS }, async () => {
    const reports = await client.statusAll();
    return reports.every((report) => 'status' in report && report.status.machines?.[0]?.isRolledOut === true);
  });
  let backup = start();
  const stopping = new AbortController();
  try {
    await until({ what: 'the first full backup', timeoutMs: TIMEOUT_MS }, async () => (await range())?.from);
    const running = load.run(stopping.signal);
    running.catch(() => stopping.abort());
    for (let kill = 1; kill <= kills; kill++) {
      const leader = await cluster.readiness.waitUntilLed(TIMEOUT_MS);
      await shipped();
      await sleep(new SeededRandom(field.seed + kill).integer(0, 2_000));
      await cluster.kill(leader);
      // In every second round both die at once; otherwise the backup process first follows the new leader.
      if (kill % 2 === 1) await shipped();
      backup.kill('SIGKILL');
      await once(backup, 'exit');
      if (field.breaksLocks) for (const name of LOCKS) await client.locks.break(name);
      backup = start();
      await cluster.start([leader]);
      say(`killed node ${leader}, the leader, and the backup process; ${load.changes} changes so far`);
      if (kill === Math.ceil(kills / 2)) await kvorum(...args, '--once');
    }
    await shipped();
    stopping.abort();
    await running;
    await shipped();
  } finally {
    stopping.abort();
    backup.kill('SIGKILL');
  }
}

/** Restores with the real command, and compares the result with the model. */
class RestoreCheck {
  readonly #path: string;
  readonly #address: string;
  readonly #load: ModelledLoad;

  constructor(path: string, address: string, load: ModelledLoad) {
    this.#path = join(path, 'restored');
    this.#address = address;
    this.#load = load;
  }

  async differences(source: string, revision: number): Promise<readonly string[]> {
    const { status, stderr } = await this.#restore(source, '--revision', String(revision));
    if (status !== 0) return [`revision ${revision} was not restored: ${stderr}`];
    await using node = new StandaloneNode({
      path: this.#path,
      address: this.#address,
      flags: ['--machine', MODULE],
    });
    await untilReady(node.address, () => node.requireLiving());
    await using client = connect(node.address, { timeoutMs: TIMEOUT_MS });
    return differing(this.#load.modelAt(revision), await this.#load.read(client)).map(
      (text) => `revision ${revision}: ${text}`,
    );
  }

  /** Damages a segment and then deletes it. Each time, the error must name it and the latest revision that works. */
  async damage(firstBackup: string): Promise<readonly string[]> {
    const segments = await listSegments(new DiskStorage(), join(dirname(firstBackup), 'log'));
    const hasNoOverlap = (one: SegmentFile): boolean =>
      segments.every(
        (other) => other === one || other.lastIndex <= one.afterIndex || other.afterIndex >= one.lastIndex,
      );
    // A segment that was shipped again after a kill has a substitute.
    const { path } = present(segments.slice(0, -1).findLast(hasNoOverlap), 'there are several segments');
    const bytes = readFileSync(path);
    bytes.writeUInt8(bytes.readUInt8(bytes.length - 10) ^ 1, bytes.length - 10);
    const problems: string[] = [];
    let latest: string | undefined;
    for (const harm of [() => rmSync(path), () => writeFileSync(path, bytes)]) {
      harm();
      const { status, stderr } = await this.#restore(firstBackup, '--latest');
      latest = /The latest moment that can be restored is revision (\d+)/.exec(stderr)?.[1];
      if (status !== 5 || latest === undefined || !stderr.includes(basename(path)))
        problems.push(`the loss of ${path} was reported with status ${status}: ${stderr}`);
    }
    return latest === undefined
      ? problems
      : [...problems, ...(await this.differences(firstBackup, Number(latest)))];
  }

  #restore(source: string, ...point: readonly string[]): ReturnType<typeof kvorum> {
    rmSync(this.#path, { recursive: true, force: true });
    mkdirSync(this.#path);
    return kvorum('backup', 'restore', source, join(this.#path, 'data'), '--machine', MODULE, ...point);
  }
}

function differing(model: Contents, found: Contents): readonly string[] {
  return [...new Set([...model.keys(), ...found.keys()])]
    .filter((name) => model.get(name) !== found.get(name))
    .map((name) => `${name} is ${found.get(name)}, but was ${model.get(name)}`);
}
