import type { IncomingMessage } from 'node:http';
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { SnapshotThrottle } from '../../core/replica/snapshots/snapshot-throttle.ts';
import type { Index } from '../../lib/base/flavor.ts';
import { type NodeHttpResponse, type HttpRoute, refusal } from '../http/http.ts';
import { type BackupState, encodeBackup } from './backup-file.ts';

/** What the backup route needs from the node. */
export interface BackupSource {
  /** Index of the last log entry that this node has applied; undefined while it starts. */
  readonly appliedIndex: () => Index | undefined;
  readonly begin: () => BackupState;
  /** Maximum number of concurrent backups. */
  readonly backupsMax: number;
  /** Rate limit for each backup, in bytes per second. */
  readonly backupBytesPerSecond: number;
}

/** Delay in ms before a throttled backup checks its rate limit again. */
const THROTTLE_DELAY_MS = 5;

/**
 * Creates the route `POST /backup?index=N`, which streams the whole state as of one revision. The state includes at least
 * log entry N. The method is POST so that browsers send an `Origin` header, by which requests from web pages are rejected.
 */
export function backupRoute({
  appliedIndex,
  begin,
  backupsMax,
  backupBytesPerSecond,
}: BackupSource): HttpRoute {
  let underWay = 0;
  async function* counted(): AsyncGenerator<Uint8Array, void, undefined> {
    underWay++;
    try {
      yield* throttled(encodeBackup(begin), backupBytesPerSecond);
    } finally {
      underWay--;
    }
  }
  const handle = (request: IncomingMessage): NodeHttpResponse => {
    if (request.headers.origin !== undefined) {
      return refusal(403, 'DENIED', 'backups are not sent to web pages');
    }
    const index = Number(new URL(request.url ?? '/', 'http://node').searchParams.get('index') ?? 0);
    if (!Number.isSafeInteger(index)) return refusal(400, 'BAD_REQUEST', 'index must be an integer');
    // Require at least entry 1, because a node that is still waiting for a snapshot has no state to send.
    const wanted = Math.max(1, index);
    const applied = appliedIndex();
    if (applied === undefined || applied < wanted) {
      return refusal(503, 'TOO_BUSY', `this node has not applied entry ${wanted} yet`);
    }
    if (underWay >= backupsMax) return refusal(503, 'TOO_BUSY', `${underWay} backups are in progress`);
    return { status: 200, body: undefined, stream: counted() };
  };
  return {
    path: '/backup',
    methods: ['POST'],
    access: { kind: 'permission', may: 'read', part: 'backup' },
    handle,
  };
}

/** Throttles a backup stream to `bytesPerSecond`, so that the backup does not delay client requests. */
async function* throttled(
  source: AsyncIterable<Uint8Array>,
  bytesPerSecond: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  const pace = new SnapshotThrottle(bytesPerSecond);
  for await (const bytes of source) {
    yield bytes;
    pace.spend(bytes.length);
    for (pace.advance(performance.now(), 1); !pace.isOpen; pace.advance(performance.now(), 1))
      await sleep(THROTTLE_DELAY_MS);
  }
}
