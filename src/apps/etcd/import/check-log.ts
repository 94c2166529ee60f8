import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { loadCrc32c } from '../../../lib/codec/native-crc32.ts';
import { type Message, MESSAGES } from '../messages/messages.ts';
import { BoltError } from './bolt-file.ts';
import { changesKeys } from './changes-keys.ts';

/** A file of the write-ahead log is named after its number and its first index, in hexadecimal. */
const FILE_NAME = /^[\da-f]{16}-([\da-f]{16})\.wal$/;
const LENGTH_BYTES = 8;
const ENTRY_RECORD = 2;
const CHECKSUM_RECORD = 4;
const ADVICE = "start the member, and import from etcd's address";

/** What the database of a member has applied. */
export interface Applied {
  /** Index of the last log entry that changed the database. */
  readonly index: number;
  readonly leases: Iterable<bigint>;
  readonly entries: AsyncIterable<Message<'KeyValue'>>;
}

/**
 * Checks that a member's database has every write of its write-ahead log. etcd acknowledges a write once it is in the
 * log, and commits the database later.
 *
 * @throws BoltError
 */
export async function checkLog(directory: string, applied: Applied): Promise<void> {
  const stored = new Set(applied.leases);
  const leases = new Set(stored);
  // A client that waits for a lock repeats one request.
  const steps = new Map<string, Message<'RequestOp'>>();
  for await (const request of requestsAfter(directory, applied.index)) {
    const { put: request_put, delete_range: request_delete_range, txn: request_txn } = request;
    const step = { request_range: undefined, request_put, request_delete_range, request_txn };
    if ((request_put ?? request_delete_range ?? request_txn) !== undefined)
      steps.set(JSON.stringify(MESSAGES.RequestOp.toJson(step)), step);
    if (request.lease_grant !== undefined) leases.add(request.lease_grant.ID);
    if (request.lease_revoke !== undefined) leases.delete(request.lease_revoke.ID);
  }
  const isBehind = await changesKeys([...steps.values()], applied.entries);
  if (isBehind || leases.size !== stored.size || [...leases].some((id) => !stored.has(id)))
    throw new BoltError(`its write-ahead log has writes that its database may lack; ${ADVICE}`);
}

async function* requestsAfter(directory: string, index: number): AsyncGenerator<Message<'LoggedRequest'>> {
  const names = (await readdir(directory).catch(() => [])).filter((name) => FILE_NAME.test(name)).sort();
  const first = names.findLastIndex((name) => Number(name.replace(FILE_NAME, '0x$1')) <= index + 1);
  if (first === -1) throw new BoltError(`its write-ahead log is missing from ${directory}; ${ADVICE}`);
  for (const name of names.slice(first))
    for (const entry of entriesOf(await readFile(join(directory, name)))) {
      // Changes of the membership and requests of API version 2 have no header, and other fields.
      const isRequest = entry.index > index && entry.type === 0;
      if (isRequest && MESSAGES.LoggedHeader.decode(entry.data).header.length > 0)
        yield MESSAGES.LoggedRequest.decode(entry.data);
    }
}

/** Each record follows its length, and is padded to 8 bytes. Its checksum continues that of the previous record. */
function* entriesOf(file: Buffer): Generator<Message<'LogEntry'>> {
  const crc32c = loadCrc32c();
  let sum = 0;
  for (let at = 0; at + LENGTH_BYTES <= file.length;) {
    const length = file.readUIntLE(at, 6);
    // The rest of the file is preallocated.
    if (length === 0) return;
    const start = at + LENGTH_BYTES;
    const record = MESSAGES.LogRecord.decode(file.subarray(start, start + length));
    sum = record.type === CHECKSUM_RECORD ? record.crc : crc32c(record.data, sum);
    if (sum !== record.crc || start + length > file.length)
      throw new BoltError(`its write-ahead log is damaged, or ends with a partial write; ${ADVICE}`);
    if (record.type === ENTRY_RECORD) yield MESSAGES.LogEntry.decode(record.data);
    at = start + Math.ceil(length / LENGTH_BYTES) * LENGTH_BYTES;
  }
}
