import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { type IncomingMessage, request } from 'node:http';
import { z } from 'zod';
import { KvorumTarget } from '../../../bench/targets/kvorum.ts';
import { joinNode } from '../../../cluster/join-node.ts';
import { fetchStatus } from '../../../cluster/node-http.ts';
import { programPath } from '../../../cluster/spawn-process.ts';
import { waitUntil } from '../../../cluster/wait-until.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { assert } from '../../../src/lib/base/assert.ts';
import { readBackup } from '../../../src/node/backup/backup-file.ts';
import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import type { NodeStatus } from '../../../src/wire/client-frames.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { MemoryGauge } from './memory-gauge.ts';

const MIB = 2 ** 20;
const TIMEOUT_MS = 300_000;
/** Half of the bytes are in documents that share blocks, and half in those that are stored one by one. */
const GROUP_LENGTHS = [...Array.from({ length: 8 }, () => 16 * 1024), 128 * 1024];
const GROUPS_PER_MIB = 4;
/** The log, the history and the unstored changes are always in memory, so they are kept small. */
const LIMITS = {
  stateBytesMax: 64 * MIB,
  logBytesMax: 8 * MIB,
  stateWriteBytesMax: 8 * MIB,
  backupBytesPerSecond: 512 * MIB,
  pinnedFilesWaitMs: 3_000,
};
const OPTIONS = {
  schema: z.object({ id: z.number(), rank: z.number(), text: z.string() }),
  key: 'id',
} as const;
const PAGES = defineCollection('pages', OPTIONS);

type Task = () => Promise<unknown>;

/** A node with values on disk, the maintenance that it undergoes, and the peaks of memory meanwhile. */
export class MaintainedNode implements AsyncDisposable {
  readonly peaks: Map<string, number> = new Map();
  readonly #target: KvorumTarget;
  readonly #gauge: MemoryGauge;
  readonly #mib: number;
  #step = '';

  private constructor(target: KvorumTarget, gauge: MemoryGauge, mib: number) {
    this.#target = target;
    this.#gauge = gauge;
    this.#mib = mib;
  }

  static async create(firstPort: number, mib: number): Promise<MaintainedNode> {
    const gauge = new MemoryGauge();
    const nodeFlags = [
      '--values-on-disk',
      ...Object.entries(LIMITS).flatMap((limit) => ['--limit', limit.join('=')]),
    ];
    const target = await KvorumTarget.create({
      firstPort,
      size: 1,
      nodeFlags,
      environment: gauge.environment,
    });
    await target.start();
    return new MaintainedNode(target, gauge, mib);
  }

  async measure(name: string, task: Task): Promise<void> {
    this.#step = name;
    await this.#gauge.takePeak(this.#target.pidOf(1));
    await task();
    await this.#note('node', this.#target.pidOf(1));
  }

  /** Inserts the documents, and restarts the node, so that none is in its memory. */
  async fill(): Promise<void> {
    const { client, cluster } = this.#target;
    await client.past.keep({ ageMs: 600_000, bytesMax: 8 * MIB });
    for (let id = 0; id < this.#count; id += GROUP_LENGTHS.length)
      await Promise.all(GROUP_LENGTHS.map((_, at) => client.collection(PAGES).insert(pageAt(id + at))));
    await cluster.stop([1]);
    await cluster.start([1]);
    await client.kv.put('mark', '', { timeoutMs: TIMEOUT_MS });
  }

  /** Replaces the last document, whose old version a backup then still needs, and erases that version. */
  async erase(): Promise<void> {
    const pages = this.#target.client.collection(PAGES);
    await pages.delete(this.#count - 1);
    await pages.insert(pageAt(this.#count - 1));
    await this.#run('erase', '--yes', '--wait', '5m');
  }

  async drop(): Promise<void> {
    await this.#target.client.collections.drop(PAGES.name);
    await this.#until('the documents are removed', 1, ({ stateBytes }) => stateBytes < 16 * MIB);
  }

  async buildIndex(): Promise<void> {
    const indexed = defineCollection(PAGES.name, { ...OPTIONS, indexes: { byRank: { on: ['rank'] } } });
    await this.#target.client.collection(indexed).ready();
  }

  /** Begins a backup, and reads it once the other task is done. */
  async backUp(beside?: Task, { isAborted = false }: { readonly isAborted?: boolean } = {}): Promise<void> {
    const url = `http://${this.#target.cluster.addressOf(1)}/backup`;
    const [response] = (await once(request(url, { method: 'POST' }).end(), 'response')) as [IncomingMessage];
    const backup = await readBackup(response);
    await beside?.();
    let bytes = 0;
    try {
      for await (const part of backup.records()) for (const { encoded } of part) bytes += encoded.length;
    } catch (error) {
      if (isAborted) return;
      throw error;
    }
    assert(
      !isAborted && bytes >= this.#mib * MIB,
      'a backup has all documents, unless it holds up an erasure',
    );
  }

  /** Adds a learner, runs the other task once its snapshot has begun, and removes it after its catch-up. */
  async sendSnapshot(beside?: Task): Promise<void> {
    const { client, cluster } = this.#target;
    const id = await joinNode(cluster, { wantsVote: false, timeoutMs: TIMEOUT_MS });
    if (beside !== undefined) {
      await waitUntil({ what: 'the snapshot begins', timeoutMs: TIMEOUT_MS }, async () => {
        const files = await readdir(cluster.directory.dataPath(id), { recursive: true });
        return files.find((name) => name.endsWith('.values'));
      });
      assert((await fetchStatus(cluster.addressOf(id)))?.revision === 0, 'the snapshot is still in progress');
      await beside();
    }
    const { revision } = await client.kv.put('mark', '');
    await this.#until('the catch-up', id, (status) => status.revision >= revision);
    await this.#note('receiver', this.#target.pidOf(id));
    await cluster.stop([id]);
    await client.members.remove(id);
  }

  /** Runs a task under continuous backup, and returns its revisions. */
  async whileShipping(task: Task): Promise<string> {
    const shipper = this.#spawn('backup', 'run', '--continuous', '--to', temporaryDirectory());
    const exited = once(shipper, 'exit');
    const writeMarker = async (): Promise<number> => {
      const { revision } = await this.#target.client.kv.put('mark', '');
      await this.#until(
        'the shipping',
        1,
        ({ counts }) => (counts['recoverableToRevision'] ?? 0) >= revision,
      );
      return revision;
    };
    try {
      await writeMarker();
      const first = await writeMarker();
      await task();
      return `${first + 1}-${await writeMarker()}`;
    } finally {
      shipper.kill();
      await exited;
      await new BackupsClient(this.#target.client).unplan('main');
    }
  }

  async undo(revisions: string): Promise<void> {
    await this.#note(
      'command',
      await this.#run('backup', 'undo', '--collection', PAGES.name, '--revisions', revisions, '--yes'),
    );
    for (let id = 0; id < this.#count; id += 50)
      assert(
        (await this.#target.client.collection(PAGES).get(id))?.text === pageAt(id).text,
        'the undo restores the documents',
      );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#target.stop();
  }

  get #count(): number {
    return this.#mib * GROUPS_PER_MIB * GROUP_LENGTHS.length;
  }

  async #note(role: string, pid: number | undefined): Promise<void> {
    const [name, peak] = [`${this.#step}, ${role}`, await this.#gauge.takePeak(pid)];
    this.peaks.set(name, peak);
    console.info(`${this.#mib} MiB: ${name}: ${peak} MiB`);
  }

  async #until(what: string, id: number, holds: (status: NodeStatus) => boolean): Promise<void> {
    await waitUntil({ what, timeoutMs: TIMEOUT_MS }, async () => {
      const status = await fetchStatus(this.#target.cluster.addressOf(id));
      return (status !== undefined && holds(status)) || undefined;
    });
  }

  #spawn(...words: readonly string[]): ChildProcess {
    const env = {
      ...process.env,
      ...this.#gauge.environment,
      KVORUM_ENDPOINTS: this.#target.cluster.addressOf(1),
      KVORUM_TIMEOUT: '60s',
    };
    return spawn(process.execPath, [programPath(), ...words], {
      env,
      stdio: ['ignore', 'ignore', 'inherit'],
    });
  }

  /** Runs a command, and returns its pid. */
  async #run(...words: readonly string[]): Promise<number | undefined> {
    const child = this.#spawn(...words);
    await once(child, 'exit');
    assert(child.exitCode === 0, 'the command succeeds');
    return child.pid;
  }
}

function pageAt(id: number): z.infer<typeof OPTIONS.schema> {
  return { id, rank: id % 7, text: `page ${id}`.padEnd(GROUP_LENGTHS[id % GROUP_LENGTHS.length] ?? 0, '.') };
}
