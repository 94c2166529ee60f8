/**
 * Injects clock and disk faults inside a node's process, for hosts without the tools to inject them from outside.
 * `NODE_OPTIONS=--import=…` loads this file into every thread of the node, before any other code. It patches the clocks and
 * the writes of `node:fs`, and reads the current faults from two small files. It uses none of the node's code.
 */

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

/** Faults of a disk. */
export interface ShimmedDisk {
  /** Time by which every sync is delayed, in ms. */
  readonly syncDelayMs?: number;
  /** Whether every sync fails with EIO. */
  readonly syncFails?: boolean;
  /** Whether a write that extends a file fails with ENOSPC. */
  readonly full?: boolean;
  /** File that gets one line each time a fault takes effect. */
  readonly countsPath?: string;
}

const REREAD_INTERVAL_MS = 100;
const { readFileSync, appendFileSync, fdatasyncSync, fstatSync, openSync, writeSync } = fs;
const RealDate = Date;
const realNow = Date.now.bind(Date);
const realMonotonicMs = performance.now.bind(performance);

/**
 * Returns a getter for the content of the file that an environment variable names. It rereads the file at most ten
 * times a second.
 */
function watched<T>(variable: string, initial: T, parse: (text: string) => T): () => T {
  const path = process.env[variable];
  if (path === undefined) return () => initial;
  let readMs = -Infinity;
  let value = initial;
  return () => {
    const nowMs = realMonotonicMs();
    if (nowMs - readMs < REREAD_INTERVAL_MS) return value;
    readMs = nowMs;
    try {
      value = parse(readFileSync(path, 'utf8'));
    } catch {
      // The file is being written, so keep the previous value.
    }
    return value;
  };
}

const offsets = watched('KVORUM_CLOCK_FILE', { wallMs: 0, monotonicMs: 0 }, (text) => {
  const [wallMs = 0, monotonicMs = 0] = text.split(' ').map((seconds) => 1000 * Number(seconds));
  return { wallMs, monotonicMs };
});
const disk = watched<ShimmedDisk>('KVORUM_DISK_FILE', {}, (text) => JSON.parse(text) as ShimmedDisk);

let notedMs = -Infinity;

/** Records in a file that the process read a skewed time, at most once a second. */
function noteShift(): void {
  const path = process.env['KVORUM_CLOCK_FILE'];
  const nowMs = performance.now();
  if (path === undefined || nowMs - notedMs < 1_000) return;
  notedMs = nowMs;
  appendFileSync(`${path}-counts`, 'shift\n');
}

function shimClock(): void {
  class ShiftedDate extends RealDate {
    constructor(...given: readonly unknown[]) {
      if (given.length === 0) super(ShiftedDate.now());
      else super(...(given as [number]));
    }

    static override now(): number {
      const offset = offsets().wallMs;
      if (offset !== 0) noteShift();
      return Math.round(realNow() + offset);
    }
  }
  globalThis.Date = ShiftedDate as DateConstructor;
  const atStart = offsets();
  performance.now = () => realMonotonicMs() + (offsets().monotonicMs - atStart.monotonicMs);
  Object.defineProperty(performance, 'timeOrigin', { value: performance.timeOrigin + atStart.wallMs });
}

function count(what: string): void {
  const { countsPath } = disk();
  if (countsPath !== undefined) appendFileSync(countsPath, `${what}\n`);
}

function failure(code: string, what: string): Error {
  return Object.assign(new Error(`${code}: ${what} (injected)`), { code, syscall: what });
}

/** Descriptors of files opened with O_DSYNC: each write to them is a sync as well. */
const synced = new Set<unknown>();

function beforeSync(): void {
  const { syncDelayMs, syncFails } = disk();
  if (syncDelayMs !== undefined) {
    count('delay');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, syncDelayMs);
  }
  if (syncFails === true) {
    count('eio');
    throw failure('EIO', 'fdatasync');
  }
}

function shimDisk(): void {
  fs.openSync = (path, flags, mode): number => {
    const descriptor = openSync(path, flags, mode);
    if (typeof flags === 'number' && (flags & fs.constants.O_DSYNC) !== 0) synced.add(descriptor);
    else synced.delete(descriptor);
    return descriptor;
  };
  fs.fdatasyncSync = (descriptor: number): void => {
    beforeSync();
    fdatasyncSync(descriptor);
  };
  fs.writeSync = writeToFaultyDisk;
}

function writeToFaultyDisk(...given: readonly unknown[]): number {
  const [descriptor, , , length, position] = given;
  if (synced.has(descriptor)) beforeSync();
  if (disk().full === true && typeof length === 'number' && typeof position === 'number') {
    if (position + length > fstatSync(descriptor as number).size) {
      count('full');
      throw failure('ENOSPC', 'write');
    }
  }
  return (writeSync as (...given: readonly unknown[]) => number)(...given);
}

shimClock();
if (process.env['KVORUM_DISK_FILE'] !== undefined) shimDisk();
syncBuiltinESMExports();
