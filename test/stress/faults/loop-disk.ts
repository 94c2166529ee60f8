import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, rmSync, statfsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { waitUntil } from '../../../cluster/wait-until.ts';
import { hasProgram, isRoot, shell } from '../../support/shell.ts';

const UNMOUNT_TIMEOUT_MS = 60_000;
const BALLAST = 'ballast';
const FILL_STEP_BYTES = 16 * 1024;

const FILE_SYSTEMS = {
  // `-m 0` reserves no space for root, which nodes running as root could otherwise use on a full disk.
  ext4: { mkfs: ['-F', '-m', '0', '-E', 'lazy_itable_init=1,lazy_journal_init=1'], mount: 'noinit_itable' },
  xfs: { mkfs: ['-f'], mount: 'nouuid' },
} as const;

export type FileSystemType = keyof typeof FILE_SYSTEMS;

/**
 * Perl script that shuts down file systems with the ioctl FS_IOC_SHUTDOWN, `_IOR('X', 125, __u32)`. The value 2 means
 * immediately, without flushing the journal. One process does this for all disks, within a millisecond.
 */
const SHUTDOWN =
  'for (@ARGV) { open(my $d, "<", $_) or die "$_: $!"; my $how = pack("L", 2); ' +
  'ioctl($d, 0x8004587d, $how) or die "$_: $!" }';

/**
 * File system for one node: an image on a loop device. It can simulate a power failure, which preserves all synced
 * data and possibly some unsynced data. It can also be filled up. Requires root.
 */
export class LoopDisk {
  /** Directory on which the file system is mounted. */
  readonly path: string;
  readonly image: string;
  readonly #bytes: number;
  readonly #type: FileSystemType;
  #mounted = '';

  constructor(directory: string, name: string, bytes: number, type: FileSystemType = 'ext4') {
    this.#type = type;
    this.path = join(directory, name);
    this.image = join(directory, `${name}.img`);
    this.#bytes = bytes;
  }

  /** Returns what this host lacks for such a disk; undefined if nothing is missing. */
  static missing(type: FileSystemType = 'ext4'): string | undefined {
    if (process.platform !== 'linux') return 'Linux';
    if (!isRoot()) return 'root';
    const absent = [`mkfs.${type}`, 'mount', 'umount', 'losetup', 'perl'].filter((name) => !hasProgram(name));
    if (absent.length > 0) return absent.join(', ');
    return existsSync('/dev/loop-control') ? undefined : '/dev/loop-control';
  }

  /** Creates an empty file system and mounts it. */
  async create(): Promise<void> {
    mkdirSync(this.path, { recursive: true });
    const file = await open(this.image, 'w');
    await file.truncate(this.#bytes);
    await file.close();
    await shell(`mkfs.${this.#type}`, '-q', ...FILE_SYSTEMS[this.#type].mkfs, this.image);
    await this.mount();
  }

  /** Cuts the power of all these disks at once. From then on, processes that use them get EIO. */
  static async cutPower(disks: readonly LoopDisk[]): Promise<void> {
    await shell('perl', '-e', SHUTDOWN, ...disks.map(({ path }) => path));
  }

  /** Whether the power is off, so that nothing can be written. */
  async isPoweredOff(): Promise<boolean> {
    try {
      const file = await open(join(this.path, 'probe'), 'w');
      await file.close();
      return false;
    } catch {
      return true;
    }
  }

  /** Restores the power. All processes that used the disk must have exited. */
  async remount(): Promise<void> {
    await this.unmount();
    await this.mount();
  }

  /** Flushes all writes, so that no later power failure can undo them. */
  async sync(): Promise<void> {
    await shell('sync', '--file-system', this.path);
  }

  /** Fills the disk until only about `freeBytes` bytes are free. {@link empty} frees the space again. */
  async fill(freeBytes: number): Promise<void> {
    // Nodes keep writing meanwhile, and the free space is fragmented. If a file does not fit, try a smaller one.
    for (let lessBytes = 0; this.freeBytes > freeBytes + lessBytes; lessBytes += FILL_STEP_BYTES) {
      const bytes = this.freeBytes - freeBytes - lessBytes;
      try {
        await shell('fallocate', '-l', String(bytes), join(this.path, `${BALLAST}-${lessBytes}`));
      } catch {
        // The next attempt is smaller.
      }
    }
  }

  get freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.path);
    return bavail * bsize;
  }

  empty(): void {
    for (const name of readdirSync(this.path)) {
      if (name.startsWith(BALLAST)) rmSync(join(this.path, name), { force: true });
    }
  }

  /** Unmounts the disk and removes its image, without waiting for processes that still use it. */
  removeNow(): void {
    try {
      execFileSync('umount', ['-l', this.path], { stdio: 'ignore' });
    } catch {
      // It was not mounted.
    }
    rmSync(this.image, { force: true });
  }

  /** Mounts the image, or a copy of it. */
  async mount(image: string = this.image): Promise<void> {
    await shell(
      'mount',
      '-t',
      this.#type,
      '-o',
      `loop,noatime,${FILE_SYSTEMS[this.#type].mount}`,
      image,
      this.path,
    );
    this.#mounted = image;
  }

  /**
   * Retries the unmount until it succeeds, because the kernel closes a killed process's last file with a short delay.
   * Then waits until the kernel has released the file system. Mount namespaces that other processes created meanwhile
   * keep it in use, and a new mount would find it still shut down.
   */
  async unmount(): Promise<void> {
    await waitUntil({ what: `unmounting ${this.path}`, timeoutMs: UNMOUNT_TIMEOUT_MS }, async () => {
      try {
        await shell('umount', this.path);
        return true;
      } catch {
        return undefined;
      }
    });
    await waitUntil(
      { what: `the system to give up ${this.#mounted}`, timeoutMs: UNMOUNT_TIMEOUT_MS },
      async () => ((await shell('losetup', '-j', this.#mounted)).trim() === '' ? true : undefined),
    );
  }
}
