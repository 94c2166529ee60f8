/**
 * Removes the secrets that a restore discards from what leaves a node as a backup or a shipped log. Values keep their
 * lengths and revisions, so that a replay of the log gives the cluster's results.
 */

import { randomBytes } from 'node:crypto';
import { decodeLogged } from '../../core/machine/framework/logged-command.ts';
import { type Batch, unpackBatch } from '../../core/machine/root/batch/batch-requests.ts';
import { isChunk } from '../../core/machine/root/txn/txn-chunks.ts';
import { TXN } from '../../core/machine/root/txn/txn-requests.ts';
import { commandsIn } from '../../core/machine/root/txn/txn.ts';
import { SECRET_BYTES } from '../../core/machine/store/auth/auth-limits.ts';
import { AUTH } from '../../core/machine/store/auth/auth-requests.ts';
import { mayContainSecret } from '../../core/machine/store/auth/may-contain-secret.ts';
import {
  MvccHistoryReader,
  recentChangeSource,
} from '../../core/machine/store/history/mvcc-history-reader.ts';
import { DELETED_RECORDS } from '../../core/machine/store/history/mvcc-requests.ts';
import { HISTORY } from '../../core/machine/store/history/open-record.ts';
import { KV } from '../../core/machine/store/keys/kv-types.ts';
import type { Entry } from '../../core/raft/entry.ts';
import type { RecordView, SizedRecord } from '../../core/records/record-view.ts';
import { SIGNING_SECRET_STORE_KEYS } from '../../lib/base/gateway-store-keys.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';

/** Replaces each byte of a secret. No gateway accepts a key that consists of it. */
const FILLER = '*';
/** Record keys that may hold a signing key: its own, its history, stored results, and a staged transaction. */
const SIGNING_KEY_HOLDERS: readonly string[] = [
  ...SIGNING_SECRET_STORE_KEYS.map((key) => `${KV}/${key}`),
  ...[HISTORY, DELETED_RECORDS, 'sessions', TXN].map((space) => `${space}/`),
];
/** The secret at the end of each line in a list of signing keys. */
const SIGNING_SECRET = /(?<= )[\w-]{43}$/gm;

/** Returns a function that removes the secrets from any records of this state. */
export function recordRedactor(
  view: RecordView,
): (records: readonly SizedRecord[]) => readonly SizedRecord[] {
  const secrets = findSigningSecrets(view);
  return (records) =>
    records
      .filter(([key]) => key !== `${AUTH}/earlier-secrets`)
      .map((record) => {
        const [key, encoded, bytes] = record;
        // The record itself stays, since it shows a restore that the cluster needs a secret.
        if (key === `${AUTH}/secret`) return [key, msgpackCodec.encode(randomBytes(SECRET_BYTES)), bytes];
        const mayHold = secrets.length > 0 && SIGNING_KEY_HOLDERS.some((prefix) => key.startsWith(prefix));
        return mayHold ? [key, overwrite(encoded, secrets), bytes] : record;
      });
}

/** Returns a log entry without secrets. The result is the same on every node. */
export function redactEntry(entry: Entry): Entry {
  if (entry.kind !== 'command' || !mayContainSecret(entry.data)) return entry;
  const logged = decodeLogged(msgpackCodec, entry.data);
  // The last chunk of a large transaction is no command of its own.
  if (logged.machine === TXN && isChunk(logged.body)) return entry;
  const secrets = logged.machine === KV || logged.machine === TXN ? signingSecretsIn(logged.body) : [];
  for (const { machine, body } of [logged, ...commandsIn(logged)])
    if (machine === AUTH && isObject(body) && body['secret'] instanceof Uint8Array)
      secrets.push(body['secret']);
  return { ...entry, data: overwrite(entry.data, secrets) };
}

/** Returns the gateways' current signing keys, and the former ones that the history has. */
function findSigningSecrets(view: RecordView): readonly Uint8Array[] {
  const history = new MvccHistoryReader(view, recentChangeSource(view));
  const texts = new Set<string>();
  for (const key of SIGNING_SECRET_STORE_KEYS)
    for (const change of history.changes(key, Infinity))
      if (change !== undefined && 'value' in change)
        for (const text of secretsOf(change.value)) texts.add(text);
  return Array.from(texts, (text) => Buffer.from(text));
}

/** Returns the signing keys that a part of a command writes or compares. */
function signingSecretsIn(part: unknown, isSigningKey = false): Uint8Array[] {
  if (part instanceof Uint8Array) return isSigningKey ? secretsOf(part).map((text) => Buffer.from(text)) : [];
  if (!isObject(part)) return [];
  const isNamed = isSigningKey || SIGNING_SECRET_STORE_KEYS.some((key) => key === part['key']);
  const isBatch = part['kind'] === 'batch' && part['bytes'] instanceof Uint8Array;
  const inner = isBatch ? unpackBatch(part as unknown as Batch) : Object.values(part);
  return inner.flatMap((each) => signingSecretsIn(each, isNamed));
}

function secretsOf(value: Uint8Array): readonly string[] {
  return bufferOf(value).toString('latin1').match(SIGNING_SECRET) ?? [];
}

/** Returns a copy in which each secret is overwritten, or `bytes` itself if it contains none. */
function overwrite(bytes: Uint8Array, secrets: readonly Uint8Array[]): Uint8Array {
  const original = bufferOf(bytes);
  let copy: Buffer | undefined;
  for (const secret of secrets)
    for (let at = original.indexOf(secret); at >= 0; at = original.indexOf(secret, at + secret.length)) {
      copy ??= Buffer.from(original);
      copy.fill(FILLER, at, at + secret.length);
    }
  return copy ?? bytes;
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
