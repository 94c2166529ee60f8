import type { Entry } from '../../../src/core/raft/entry.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import type { LogContents } from '../../../src/node/storage/log-storage.ts';
import { SECTOR_BYTES } from '../../../src/node/storage/log/frame.ts';
import { encodeRecords } from '../../../src/node/storage/log/log-records.ts';
import { SegmentedLog } from '../../../src/node/storage/log/segmented-log.ts';
import { MemoryDisk } from '../../../src/testing/simulation/disk/memory-disk.ts';

/** Effect of corruption: none, a reported gap with everything else intact, or an error that names the file. */
export type DamageOutcome = 'harmless' | 'told' | 'stopped';

/** Corruption of a file: one flipped bit, or one page with other contents. */
export type FileCorruption = { readonly bit: number } | { readonly page: number; readonly holds: Uint8Array };

const PAGE_BYTES = 4096;
/** Maximum entries in one frame of the log under test. */
const ENTRIES_PER_FRAME = 3;
/** Maximum frames that one corrupt page can touch. */
const FRAMES_PER_PAGE: number = PAGE_BYTES / SECTOR_BYTES;

/** A closed log on a disk, with its contents and its files. */
export interface LogUnderTest {
  readonly disk: MemoryDisk;
  readonly contents: LogContents;
  readonly files: readonly string[];
}

/** Opens or creates the log on this disk. */
export function openLog(
  disk: MemoryDisk,
  segmentBytes: number,
): { log: SegmentedLog; contents: LogContents } {
  const random = new SeededRandom(7);
  const log = new SegmentedLog({
    directory: '/log',
    fileSystem: disk,
    segmentBytes,
    usedSegmentsMax: 1,
    generateSalt: () => random.integer(1, 2 ** 31),
    create: true,
  });
  return { log, contents: log.open() };
}

/**
 * Creates a log with this many full segments, and one more segment after them. Frames contain one to three entries.
 * Some start a new term and truncate the log.
 */
export function logUnderTest(segmentBytes: number, segments: number): LogUnderTest {
  const disk = new MemoryDisk();
  const { log } = openLog(disk, segmentBytes);
  const random = new SeededRandom(11);
  let term = 1;
  let last = 0;
  const entry = (): Entry => {
    const data = Uint8Array.from({ length: random.integer(0, 900) }, () => random.integer(0, 255));
    return { index: ++last, term, kind: 'command', data };
  };
  const segmentsNow = (): number => disk.list('/log').filter((name) => name.startsWith('log-')).length;
  log.append([encodeRecords({ id: 1, hardState: { term, vote: 1 }, entries: [entry()] })]);
  for (let id = 2; segmentsNow() <= segments; id++) {
    if (random.chance(0.1)) {
      const truncateFrom = Math.max(2, last - random.integer(0, 2));
      last = truncateFrom - 1;
      term += 1;
      const entries = [entry()];
      log.append([
        encodeRecords({ id, hardState: { term, vote: random.integer(1, 3) }, truncateFrom, entries }),
      ]);
    } else {
      log.append([encodeRecords({ id, entries: Array.from({ length: random.integer(1, 3) }, entry) })]);
    }
  }
  log.seal();
  log.close();
  const reopened = openLog(disk, segmentBytes);
  reopened.log.close();
  const files = disk.list('/log').filter((name) => !/^(spare|used)/.test(name));
  return { disk, contents: reopened.contents, files: files.map((name) => `/log/${name}`) };
}

/** Yields every way to corrupt one page of the file: with zeros, or with any other page of the log. */
export function* everyPage({ disk, files }: LogUnderTest, path: string): Generator<FileCorruption> {
  const pagesOf = (file: string): readonly Uint8Array[] => {
    const bytes = disk.contents(file);
    const count = Math.ceil(bytes.length / PAGE_BYTES);
    return Array.from({ length: count }, (_, page) =>
      bytes.subarray(page * PAGE_BYTES).subarray(0, PAGE_BYTES),
    );
  };
  const blank = new Uint8Array(PAGE_BYTES);
  for (const page of pagesOf(path).keys()) {
    yield { page, holds: blank };
    for (const file of files) {
      for (const [from, holds] of pagesOf(file).entries())
        if (file !== path || from !== page) yield { page, holds };
    }
  }
}

/**
 * Opens the log with one corrupt file, and validates the result. Each returned entry must be as written, the term and
 * the vote must be correct, and missing entries must be reported.
 *
 * @throws Error if they are not
 */
export function validateDamage(
  sound: LogUnderTest,
  segmentBytes: number,
  path: string,
  corruption: FileCorruption,
): DamageOutcome {
  const disk = sound.disk.copy();
  if ('bit' in corruption) disk.flipBit(path, corruption.bit);
  else disk.corrupt(path, corruption.page * PAGE_BYTES, corruption.holds);
  let contents: LogContents;
  try {
    contents = openLog(disk, segmentBytes).contents;
  } catch (error) {
    if (error instanceof StoreError && error.code === 'LOG_CORRUPT' && error.message.includes(path))
      return 'stopped';
    throw error;
  }
  const { hardState, base, entries, damage } = contents;
  const expected = sound.contents;
  check(
    hardState.term === expected.hardState.term && hardState.vote === expected.hardState.vote,
    'the hard state',
  );
  check(base.index === expected.base.index && base.term === expected.base.term, 'the base');
  checkEntries(expected, entries);
  if (damage === undefined) {
    check(entries.length === expected.entries.length, 'the number of entries');
    return 'harmless';
  }
  checkEntries(expected, damage.beyond);
  const last = expected.entries.at(-1);
  check(damage.anchor.index === last?.index && damage.anchor.term === last.term, 'the anchor');
  check(damage.first === base.index + entries.length + 1, 'the first that lacks');
  check(damage.what.startsWith(`${path}: damaged at byte `), 'the place');
  const lacking = expected.entries.length - entries.length - damage.beyond.length;
  const lackingMax = ENTRIES_PER_FRAME * ('bit' in corruption ? 1 : FRAMES_PER_PAGE);
  check(lacking > 0 && lacking <= lackingMax, 'how many lack');
  return 'told';
}

function checkEntries(expected: LogContents, entries: readonly Entry[]): void {
  for (const entry of entries) {
    const written = expected.entries[entry.index - expected.base.index - 1];
    check(written?.term === entry.term && written.kind === entry.kind, `entry ${entry.index}`);
    check(Buffer.compare(written?.data ?? new Uint8Array(), entry.data) === 0, `the data of ${entry.index}`);
  }
}

function check(holds: boolean, what: string): void {
  if (!holds) throw new Error(`damage changed ${what}`);
}
