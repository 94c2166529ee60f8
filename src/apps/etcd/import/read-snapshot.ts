import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join, resolve, sep } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { toBinary } from '../../../client/bytes.ts';
import { type Message, MESSAGES } from '../messages/messages.ts';
import { BoltError, BoltFile } from './bolt-file.ts';
import { checkLog } from './check-log.ts';
import { type EtcdSource, leftOutOf } from './etcd-source.ts';

/** Path of the database inside a member's data directory. */
const DATABASE_PATH = join('member', 'snap', 'db');
/** Length of the bbolt key that records a deletion: the encoded revision (`PUT_BYTES`) plus one tombstone byte. */
const DELETION_BYTES = 18;
const PUT_BYTES = 17;
/** A database has whole sectors. A snapshot is a database, followed by its SHA-256. */
const SECTOR_BYTES = 512;
const HASH_BYTES = 32;

/** An etcd snapshot whose file is open. */
export interface Snapshot extends EtcdSource, AsyncDisposable {}

/** Whether a path is a data directory, or begins as a database does: with the number of its first page, 0. */
export async function isDatabase(path: string): Promise<boolean> {
  if ((await stat(path)).isDirectory()) return true;
  return (await buffer(createReadStream(path, { end: 3 }))).every((byte) => byte === 0);
}

/**
 * Opens a file written by `etcdctl snapshot save`, or the data directory of a stopped member.
 *
 * @throws BoltError if the path is neither, or may lack data that etcd has acknowledged
 */
export async function readSnapshot(path: string): Promise<Snapshot> {
  const database = (await stat(path)).isDirectory() ? resolve(path, DATABASE_PATH) : resolve(path);
  const file = await BoltFile.open(database);
  try {
    const hasHash = await verifyHash(database);
    const latest = await latestPuts(file);
    const leases = await readLeases(file);
    if (!hasHash && database.endsWith(sep + DATABASE_PATH))
      await checkLog(resolve(database, '../../wal'), {
        index: await appliedIndexOf(file),
        leases: leases.keys(),
        entries: entriesOf(file, latest.puts),
      });
    return {
      name: latest.name,
      revision: latest.revision,
      leases,
      leftOut: await readLeftOut(file),
      entries: () => entriesOf(file, latest.puts),
      [Symbol.asyncDispose]: () => file[Symbol.asyncDispose](),
    };
  } catch (error) {
    await file[Symbol.asyncDispose]();
    throw error;
  }
}

/** Returns false for a plain database, which has no hash. */
async function verifyHash(path: string): Promise<boolean> {
  const { size } = await stat(path);
  if (size % SECTOR_BYTES === 0) return false;
  const end = size - HASH_BYTES;
  const hash = createHash('sha256');
  for await (const part of createReadStream(path, { end: end - 1 })) hash.update(part as Buffer);
  if (hash.digest().equals(await buffer(createReadStream(path, { start: end })))) return true;
  throw new BoltError('its SHA-256 does not match: the file is damaged or truncated');
}

async function appliedIndexOf(file: BoltFile): Promise<number> {
  for await (const { key, value } of file.entries('meta'))
    if (key.toString() === 'consistent_index') return Number(value.readBigUInt64BE(0));
  return 0;
}

interface Latest {
  /** Hash of all changes. */
  readonly name: string;
  readonly revision: number;
  /** For each existing key, the revision of its last put, in the database's encoding. */
  readonly puts: ReadonlyMap<string, string>;
}

/** Finds the last put of each key. The database holds every change since its last compaction, in revision order. */
async function latestPuts(file: BoltFile): Promise<Latest> {
  const puts = new Map<string, string>();
  const hash = createHash('sha256');
  let revision = 0;
  for await (const { key: change, value } of file.entries('key')) {
    if (change.length !== PUT_BYTES && change.length !== DELETION_BYTES)
      throw new BoltError("its revisions are not in etcd's format");
    hash.update(change).update(value);
    revision = Number(change.readBigUInt64BE(0));
    const key = toBinary(MESSAGES.KeyValue.decode(value).key);
    if (change.length === DELETION_BYTES) puts.delete(key);
    else puts.set(key, change.toString('latin1'));
  }
  // A compaction removes deletions, so the latest revision may no longer have a change.
  for await (const { key, value } of file.entries('meta'))
    if (key.toString().endsWith('CompactRev') && value.length === PUT_BYTES)
      revision = Math.max(revision, Number(value.readBigUInt64BE(0)));
  return { name: hash.digest('hex'), revision, puts };
}

async function* entriesOf(
  file: BoltFile,
  puts: ReadonlyMap<string, string>,
): AsyncGenerator<Message<'KeyValue'>, void, undefined> {
  for await (const { key: change, value } of file.entries('key')) {
    const entry = MESSAGES.KeyValue.decode(value);
    if (puts.get(toBinary(entry.key)) === change.toString('latin1')) yield entry;
  }
}

async function readLeases(file: BoltFile): Promise<ReadonlyMap<bigint, number>> {
  const leases = new Map<bigint, number>();
  for await (const { value } of file.entries('lease')) {
    const { ID, TTL } = MESSAGES.StoredLease.decode(value);
    leases.set(ID, TTL);
  }
  return leases;
}

async function readLeftOut(file: BoltFile): Promise<readonly string[]> {
  const count = async (bucket: string): Promise<number> => {
    let found = 0;
    for await (const _ of file.entries(bucket)) found++;
    return found;
  };
  return leftOutOf({ user: await count('authUsers'), role: await count('authRoles') });
}
