import { createHash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { toBinary } from '../../../client/bytes.ts';
import { type Message, MESSAGES } from '../messages/messages.ts';
import { BoltError, BoltFile } from './bolt-file.ts';
import { type EtcdSource, leftOutOf } from './etcd-source.ts';

/** Path of the database inside a member's data directory. */
const DATABASE_PATH = join('member', 'snap', 'db');
/** Length of the bbolt key that records a deletion: the encoded revision (`PUT_BYTES`) plus one tombstone byte. */
const DELETION_BYTES = 18;
const PUT_BYTES = 17;

/** An etcd snapshot whose file is open. */
export interface Snapshot extends EtcdSource, AsyncDisposable {}

/**
 * Opens a file written by `etcdctl snapshot save`, or the data directory of a stopped member.
 *
 * @throws BoltError if the path is neither
 */
export async function readSnapshot(path: string): Promise<Snapshot> {
  const isDirectory = (await stat(path)).isDirectory();
  const file = await BoltFile.open(isDirectory ? join(path, DATABASE_PATH) : path);
  try {
    const latest = await latestPuts(file);
    return {
      name: latest.name,
      revision: latest.revision,
      leases: await readLeases(file),
      leftOut: await readLeftOut(file),
      entries: () => entriesOf(file, latest.puts),
      [Symbol.asyncDispose]: () => file[Symbol.asyncDispose](),
    };
  } catch (error) {
    await file[Symbol.asyncDispose]();
    throw error;
  }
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
