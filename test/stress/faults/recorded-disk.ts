import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, renameSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { replaceFile } from '../../../src/lib/files/atomic-file.ts';
import { shell } from '../../support/shell.ts';
import { type DiskEvent, isFlush, type PowerCut, readJournal, survivingWrites } from './disk-journal.ts';
import { type FileSystemType, LoopDisk } from './loop-disk.ts';

const BYTES = 1024 ** 3;
const RECORDER = fileURLToPath(new URL('disk-recorder.ts', import.meta.url));

/** A `LoopDisk` whose writes and flushes are recorded, so that it can be rebuilt as any power cut would have left it. */
export class RecordedDisk {
  readonly path: string;
  /** Its image stays as it was before the recording. */
  readonly #disk: LoopDisk;
  readonly #copy: string;
  readonly #device: string;
  readonly #journal: string;
  readonly #problem: string;
  #recorded: Promise<unknown> | undefined;
  #events: readonly DiskEvent[] = [];

  constructor(directory: string, name: string, type: FileSystemType) {
    this.#disk = new LoopDisk(directory, name, BYTES, type);
    this.path = this.#disk.path;
    this.#copy = `${this.path}.copy`;
    this.#device = `${this.path}.device`;
    this.#journal = `${this.path}.journal`;
    this.#problem = `${this.path}.fault`;
  }

  /** Returns what this host lacks for such a disk; undefined if nothing is missing. */
  static missing(type: FileSystemType): string | undefined {
    return LoopDisk.missing(type) ?? (existsSync('/dev/fuse') ? undefined : '/dev/fuse');
  }

  /** Creates an empty file system, mounts it, and starts to record. */
  async create(): Promise<void> {
    await this.#disk.create();
    await this.#disk.unmount();
    await this.#record();
  }

  /** Times of the recorded flushes that followed a write. */
  get flushTimesMs(): readonly number[] {
    return this.#events
      .filter((event, at, all) => isFlush(event) && !isFlush(all[at - 1] ?? event))
      .map(({ timeMs }) => timeMs);
  }

  /** Makes the nth write from now on fail with EIO. */
  failWrite(nth: number): Promise<void> {
    return replaceFile(this.#problem, String(nth));
  }

  get isFaultPending(): boolean {
    return existsSync(this.#problem);
  }

  /** Unmounts the file system, which stops a recording. */
  async unmount(): Promise<void> {
    await this.#disk.unmount();
    if (this.#recorded === undefined) return;
    await shell('umount', '-l', this.#device);
    await this.#recorded;
    this.#recorded = undefined;
    this.#events = readJournal(this.#journal);
  }

  /** Mounts what a power cut during the recording would have left. */
  async mountAfter(cut: PowerCut, random: SeededRandom): Promise<void> {
    await this.#rebuild(survivingWrites(this.#events, cut, random));
    await this.#disk.mount(this.#copy);
  }

  /** Like `mountAfter`, but starts a new recording. */
  async recordAfter(cut: PowerCut, random: SeededRandom): Promise<void> {
    await this.#rebuild(survivingWrites(this.#events, cut, random));
    renameSync(this.#copy, this.#disk.image);
    await this.#record();
  }

  /** Unmounts the disk, without waiting for processes that still use it. */
  removeNow(): void {
    this.#disk.removeNow();
    if (this.#recorded !== undefined) spawnSync('umount', ['-l', this.#device]);
  }

  async #record(): Promise<void> {
    await this.#rebuild([]);
    writeFileSync(this.#device, '');
    const args = [RECORDER, this.#copy, this.#device, this.#journal, this.#problem];
    // Detached, because the file system needs its device until it is unmounted, also after Ctrl-C.
    const recorder = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'], detached: true });
    this.#recorded = once(recorder, 'exit');
    await Promise.race([once(recorder.stdout, 'data'), this.#recorded]);
    await this.#disk.mount(this.#device);
  }

  async #rebuild(writes: readonly DiskEvent[]): Promise<void> {
    rmSync(this.#copy, { force: true });
    await shell('cp', '--sparse=always', this.#disk.image, this.#copy);
    const file = openSync(this.#copy, 'r+');
    for (const { data, offset } of writes) writeSync(file, data, 0, data.length, offset);
    closeSync(file);
  }
}
