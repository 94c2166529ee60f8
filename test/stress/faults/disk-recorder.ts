/**
 * `disk-recorder.js IMAGE DEVICE JOURNAL FAULT`: a FUSE server that shows a disk image as the file DEVICE, and journals
 * each write and flush of the loop device above it. If the file FAULT holds a number n, the nth write from then on fails
 * with EIO, and FAULT is removed. It exits when DEVICE is unmounted. The structures are those of <linux/fuse.h>.
 */

import { execFileSync } from 'node:child_process';
import {
  existsSync,
  fstatSync,
  openSync,
  readFileSync,
  readSync,
  rmSync,
  writeSync,
  writevSync,
} from 'node:fs';
import { constants } from 'node:os';
import { systemCode } from '../../../src/lib/files/disk-error.ts';
import { appendEvent } from './disk-journal.ts';

const OPCODE = { getattr: 3, open: 14, read: 15, write: 16, statfs: 17, release: 18, fsync: 20, init: 26 };
const REQUEST_AT = { opcode: 4, unique: 8, offset: 48, size: 56, data: 80 };
const REPLY_HEADER_BYTES = 16;
const FOPEN_DIRECT_IO = 1;
const FUSE_BIG_WRITES = 1 << 5;
const FUSE_MAX_PAGES = 1 << 22;
const PAGE_BYTES = 4096;
const TRANSFER_BYTES = 1024 * 1024;
const EMPTY = new Uint8Array();

const [imagePath = '', devicePath = '', journalPath = '', faultPath = ''] = process.argv.slice(2);
const fuse = openSync('/dev/fuse', 'r+');
const image = openSync(imagePath, 'r+');
const journal = openSync(journalPath, 'w');
const request = Buffer.alloc(2 * TRANSFER_BYTES);
const fault = { writes: 0 };

const options = 'fd=3,rootmode=100000,user_id=0,group_id=0';
execFileSync('mount', ['-i', '-t', 'fuse', '-o', options, 'recorder', devicePath], {
  stdio: ['ignore', 2, 2, fuse],
});
writeSync(1, 'mounted\n');
for (;;) {
  try {
    readSync(fuse, request);
    reply(handleRequest());
  } catch (error) {
    if (systemCode(error) === 'ENODEV') break;
    // The request was interrupted, or takes no reply.
    if (systemCode(error) !== 'ENOENT') throw error;
  }
}

/** Returns the body of the reply, or an error number. */
function handleRequest(): Uint8Array | number {
  const offset = Number(request.readBigUInt64LE(REQUEST_AT.offset));
  const data = request.subarray(REQUEST_AT.data, REQUEST_AT.data + request.readUInt32LE(REQUEST_AT.size));
  switch (request.readUInt32LE(REQUEST_AT.opcode)) {
    case OPCODE.init:
      // fuse_init_out: major, minor, flags, max_write, max_pages
      return struct(16, {
        0: 7,
        1: 31,
        3: FUSE_BIG_WRITES | FUSE_MAX_PAGES,
        5: TRANSFER_BYTES,
        7: TRANSFER_BYTES / PAGE_BYTES,
      });
    case OPCODE.getattr:
      // fuse_attr_out: attr_valid, ino, size (below 4 GiB), mode, nlink
      return struct(26, { 0: 3600, 4: 1, 6: fstatSync(image).size, 19: 0o100600, 20: 1 });
    case OPCODE.statfs:
      return struct(20, { 10: PAGE_BYTES });
    case OPCODE.open:
      return struct(4, { 2: FOPEN_DIRECT_IO });
    case OPCODE.read:
      return data.subarray(0, readSync(image, data, 0, data.length, offset));
    case OPCODE.write:
      if (takeFault()) return constants.errno.EIO;
      appendEvent(journal, offset, data);
      return struct(2, { 0: writeSync(image, data, 0, data.length, offset) });
    case OPCODE.fsync:
      appendEvent(journal, 0, EMPTY);
      return EMPTY;
    case OPCODE.release:
      return EMPTY;
    default:
      return constants.errno.ENOSYS;
  }
}

function reply(result: Uint8Array | number): void {
  const [body, errno] = typeof result === 'number' ? [EMPTY, result] : [result, 0];
  const unique = request.subarray(REQUEST_AT.unique, REQUEST_AT.unique + 8);
  writevSync(fuse, [struct(2, { 0: REPLY_HEADER_BYTES + body.length, 1: -errno }), unique, body]);
}

/** Counts a write, and returns whether it must fail. */
function takeFault(): boolean {
  if (!existsSync(faultPath) || ++fault.writes < Number(readFileSync(faultPath, 'utf8'))) return false;
  fault.writes = 0;
  rmSync(faultPath);
  return true;
}

/** Returns a structure of 32-bit words, which are 0 unless given by their position. */
function struct(words: number, fields: Readonly<Record<number, number>>): Uint8Array {
  return new Uint8Array(Object.assign(new Uint32Array(words), fields).buffer);
}
