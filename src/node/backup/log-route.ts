import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { readClusterNumber, readRootState } from '../../core/machine/framework/root-records.ts';
import { mayContainSecret } from '../../core/machine/store/auth/may-contain-secret.ts';
import { readErasures } from '../../core/machine/store/history/erasure-records.ts';
import { MVCC } from '../../core/machine/store/history/mvcc-requests.ts';
import type { Entry } from '../../core/raft/entry.ts';
import { SkipEntries } from '../../core/replica/apply/overruns/skip-entries.ts';
import type { Replica } from '../../core/replica/replica.ts';
import { present } from '../../lib/base/assert.ts';
import type { Index } from '../../lib/base/flavor.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { type HttpRoute, type NodeHttpResponse, refusal } from '../http/http.ts';
import { digestInLog } from './command-digest.ts';
import { encodeLogChunk, type LogChunkHeader } from './log-chunk.ts';
import { redactEntry } from './redact-secrets.ts';

/** What the log route needs from the node. */
export interface LogSource {
  readonly clusterId: string;
  readonly hasCustomMachines: boolean;
  /** Returns undefined while the node starts. */
  readonly replica: () => Replica | undefined;
}

/** A chunk ends at this many entries or bytes, so that encoding it delays clients by a few ms at most. */
const CHUNK_MAX = { entries: 16_384, bytes: 2 * 1024 * 1024 } as const;

/**
 * Creates the route `POST /backup/log?after=N`, which sends the next applied entries after index N. Without `after`, the
 * chunk is empty, and only names the last applied index. The node keeps nothing for the caller, and never waits for it.
 */
export function logRoute(source: LogSource): HttpRoute {
  const handle = (request: IncomingMessage): NodeHttpResponse => {
    if (request.headers.origin !== undefined)
      return refusal(403, 'DENIED', 'backups are not sent to web pages');
    const replica = source.replica();
    if (replica?.hasState !== true || readClusterNumber(replica.records) === undefined)
      return refusal(503, 'TOO_BUSY', 'this node has no state yet');
    const applied = replica.applied.index;
    const after = Number(new URL(request.url ?? '/', 'http://node').searchParams.get('after') ?? applied);
    if (!Number.isSafeInteger(after) || after < 0)
      return refusal(400, 'BAD_REQUEST', 'after must be a log index');
    if (after > applied) return refusal(503, 'TOO_BUSY', `this node has not applied entry ${after} yet`);
    const { base } = replica.inspect();
    if (after < base.index)
      return refusal(410, 'REVISION_COMPACTED', `this node has compacted its log up to entry ${base.index}`);
    return { status: 200, body: undefined, stream: Readable.from([readLogChunk(source, replica, after)]) };
  };
  return {
    path: '/backup/log',
    methods: ['POST'],
    access: { kind: 'permission', may: 'read', part: 'backup' },
    handle,
  };
}

/** Encodes the applied entries after an index, which the replica's log must still contain. */
export function readLogChunk(
  { clusterId, hasCustomMachines }: Omit<LogSource, 'replica'>,
  replica: Replica,
  afterIndex: Index,
): Uint8Array {
  const log = replica.inspect();
  const applied = replica.applied.index;
  const end = Math.min(applied, afterIndex + CHUNK_MAX.entries);
  const entries: Entry[] = [];
  for (let index = afterIndex + 1, bytes = 0; index <= end && bytes < CHUNK_MAX.bytes; index++) {
    const entry = present(log.entryAt(index), 'the log holds the applied entries after its base');
    entries.push(entry);
    bytes += entry.data.length;
  }
  const lastIndex = afterIndex + entries.length;
  // The revision of a stalled node may include the first steps of the next entry.
  const hasRevision = lastIndex === applied && replica.stall === undefined;
  const header: LogChunkHeader = {
    clusterId,
    clusterNumber: readClusterNumber(replica.records) ?? 0,
    afterIndex,
    lastIndex,
    commandDigest: digestInLog(replica, afterIndex),
    ...(hasRevision && { revision: readRootState(replica.records).revision }),
    skipped: hasCustomMachines ? skippedAmong(replica, afterIndex, entries) : [],
    erasure: readErasures(replica.records.space(MVCC))[0],
    isLeader: log.role === 'leader',
  };
  const chunk = encodeLogChunk(header, entries);
  return mayContainSecret(chunk) ? encodeLogChunk(header, entries.map(redactEntry)) : chunk;
}

function skippedAmong(replica: Replica, after: Index, entries: readonly Entry[]): LogChunkHeader['skipped'] {
  const skips = new SkipEntries(replica.inspect(), msgpackCodec);
  skips.scan(after);
  return entries
    .filter(({ index }) => skips.concerns(index))
    .map(({ index }) => [index, skips.skippedSteps(index)]);
}
