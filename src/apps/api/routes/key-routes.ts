import { isUtf8 } from 'node:buffer';
import { Type } from 'typebox';
import { type Bytes, fromBinary, toBinary } from '../../../client/bytes.ts';
import { toJson } from '../../../client/collection/plain-objects.ts';
import type { KeyRange } from '../../../client/kv/key-types.ts';
import type { KeyValue, KvEvent } from '../../../client/kv/key-value.ts';
import type { Watch } from '../../../client/watch.ts';
import { INTERNAL_KEY_PREFIX, RANGE_LIMIT_MAX } from '../../../core/machine/store/keys/kv-limits.ts';
import { prefixEnd } from '../../../core/records/records.ts';
import { EventStream } from '../../shared/event-stream.ts';
import { invalidFieldsProblem } from '../../shared/input-validator.ts';
import { Problem } from '../../shared/problem.ts';
import { toApiProblem } from '../api-problem.ts';
import { type ApiRoute, apiRoute } from '../api-route.ts';
import { conditionalRead, ETAG_HEADER, etagOfRevision } from '../conditions.ts';
import { BYTES, CURSOR, optionalInteger, optionalText } from '../field-schemas.ts';
import { CONDITION_HEADERS, singleRoute } from './write-routes.ts';

const KEY = '/v1/keys/{key}';
const PAGE_SIZE = 100;
const ENTRY = Type.Object({ key: BYTES, value: BYTES, revision: Type.Integer() }, { title: 'Entry' });
const PREFIX = optionalText(
  `Keys below ${INTERNAL_KEY_PREFIX} are hidden, unless the prefix starts with that`,
);

export function keyRoutes(): readonly ApiRoute[] {
  return [
    singleRoute('putKey', 'PUT', KEY),
    GET_KEY,
    singleRoute('deleteKey', 'DELETE', KEY),
    LIST_KEYS,
    watchRoute(),
  ];
}

const GET_KEY = apiRoute({
  operationId: 'getKey',
  method: 'GET',
  path: KEY,
  summary: 'Read a key',
  headers: CONDITION_HEADERS,
  responseHeaders: ETAG_HEADER,
  responses: { 200: ENTRY, 304: undefined },
  problems: ['not-found', 'changed'],
  async handle({ client, request, path: { key = '' }, call }) {
    const entry = await client.kv.get(key, call);
    if (entry === undefined) throw new Problem('not-found', `there is no key ${JSON.stringify(key)}`);
    return conditionalRead(request, etagOfRevision(entry.modRevision), toEntry(entry));
  },
});

const LIST_KEYS = apiRoute({
  operationId: 'listKeys',
  method: 'GET',
  path: '/v1/keys',
  summary: 'List keys, with all pages at one revision',
  query: {
    prefix: PREFIX,
    limit: optionalInteger(`Maximum number of keys; ${PAGE_SIZE} by default`, 1, RANGE_LIMIT_MAX),
    cursor: optionalText('From the previous page'),
  },
  responses: { 200: Type.Object({ entries: Type.Array(ENTRY), revision: Type.Integer(), cursor: CURSOR }) },
  problems: ['revision-gone'],
  async handle({ client, query: { prefix = '', limit = PAGE_SIZE, cursor }, call }) {
    const start = cursor === undefined ? undefined : readCursor(prefix, cursor);
    const page = await client.kv.range(start?.range ?? { prefix }, {
      ...call,
      limit,
      ...(start && { revision: start.revision }),
    });
    const { revision } = start ?? page;
    const last = page.more ? page.entries.at(-1) : undefined;
    const from =
      last && (isHidden(last, prefix) ? prefixEnd(INTERNAL_KEY_PREFIX) : `${toBinary(last.keyBytes)}\0`);
    const next =
      from === undefined
        ? null
        : Buffer.from(`${revision} ${prefix.length} ${from}`, 'latin1').toString('base64url');
    const entries = page.entries.filter((entry) => !isHidden(entry, prefix)).map(toEntry);
    return { status: 200, body: { entries, revision, cursor: next } };
  },
});

function readCursor(prefix: string, cursor: string): { readonly range: KeyRange; readonly revision: number } {
  const [, revision, length, from = ''] =
    /^(\d+) (\d+) (.*)$/s.exec(Buffer.from(cursor, 'base64url').toString('latin1')) ?? [];
  if (Number(length) !== prefix.length || !from.startsWith(toBinary(prefix)))
    throw invalidFieldsProblem([
      { in: 'query', pointer: '/cursor', detail: 'is not from a list with this prefix' },
    ]);
  const to = prefixEnd(toBinary(prefix));
  return {
    range: { from: fromBinary(from), ...(to !== undefined && { to: fromBinary(to) }) },
    revision: Number(revision),
  };
}

function watchRoute(): ApiRoute {
  let streams = 0;
  return apiRoute({
    operationId: 'watchKeys',
    method: 'GET',
    path: '/v1/watch',
    summary: 'Watch keys, with one server-sent event for each revision',
    query: {
      prefix: PREFIX,
      after: optionalInteger('Revision after which to start; now by default', 0, Number.MAX_SAFE_INTEGER),
    },
    headers: { 'last-event-id': optionalInteger('Overrides `after`', 0, Number.MAX_SAFE_INTEGER) },
    contentType: 'text/event-stream',
    responses: {
      200: Type.String({
        description: 'Events whose data is `{revision, changes}`; each change is `{kind, key, value}`',
      }),
    },
    problems: ['revision-gone', 'too-many-streams'],
    async handle({
      client,
      request,
      query: { prefix = '', after: requestedAfter },
      call,
      limits,
      waitSignal,
    }) {
      // This read also checks the permission before the stream starts. Afterwards, a denial could not set the HTTP
      // status.
      const { revision } = await client.kv.range({ prefix }, { ...call, limit: 1, keysOnly: true });
      const after = Number(request.headers['last-event-id'] ?? requestedAfter ?? revision);
      if (after > revision) throw new Problem('revision-gone', `the store is only at revision ${revision}`);
      return {
        status: 200,
        async write(response) {
          if (streams >= limits.eventStreamsMax)
            throw new Problem('too-many-streams', `this server has ${streams} watches (eventStreamsMax)`);
          const signal = waitSignal();
          await using watch = client.watch({ prefix, fromRevision: after + 1, progress: true, signal });
          const stream = new EventStream(response, { drainMs: limits.slowReaderMs, isReadByLine: true });
          streams++;
          await sendChanges(watch, stream, { prefix, after, heartbeatMs: limits.heartbeatMs }).catch(
            async (error: unknown) => {
              if (!signal.aborted)
                await stream.send([{ event: 'problem', data: watchProblem(error).body(undefined) }]);
            },
          );
          streams--;
          stream.end();
        },
      };
    },
  });
}

/** The nodes do not say why they no longer allow a watch that they have accepted. */
function watchProblem(error: unknown): Problem {
  const problem = toApiProblem(error, { changes: false });
  if (problem.code !== 'not-allowed') return problem;
  return problem.with({
    advice:
      'The token has expired, was revoked, or has lost its permission. Resume the watch with a valid token and Last-Event-ID.',
  });
}

/** Sends one event for each revision, so that a broken stream never delivers half of a transaction. */
async function sendChanges(
  watch: Watch<KvEvent>,
  stream: EventStream,
  {
    prefix,
    after,
    heartbeatMs,
  }: { readonly prefix: string; readonly after: number; readonly heartbeatMs: number },
): Promise<void> {
  let sent = after;
  // Name the event: some client libraries deliver an event without data, and would report an unnamed one as `message`.
  const sendPosition = (): void => void stream.send([{ event: 'heartbeat', id: String(sent) }]);
  const heartbeat = setInterval(sendPosition, heartbeatMs);
  sendPosition();
  try {
    for (let batch; (batch = await watch.take()) !== undefined; sent = batch.revision) {
      const visible = batch.events.filter((event) => !isHidden(event, prefix));
      for (const [revision, events] of Map.groupBy(visible, (event) => event.revision)) {
        const changes = events.map(({ kind, keyBytes, value }) => ({
          kind,
          key: textOrBytes(keyBytes),
          value: value && textOrBytes(value),
        }));
        sent = revision;
        await stream.send([{ id: String(revision), data: toJson({ revision, changes }) }]);
      }
    }
  } finally {
    clearInterval(heartbeat);
  }
}

function isHidden({ key }: { readonly key: string }, prefix: string): boolean {
  return key.startsWith(INTERNAL_KEY_PREFIX) && !prefix.startsWith(INTERNAL_KEY_PREFIX);
}

function toEntry({ keyBytes, value, modRevision }: KeyValue): object {
  return { key: textOrBytes(keyBytes), value: textOrBytes(value), revision: modRevision };
}

function textOrBytes(bytes: Uint8Array): Bytes {
  return isUtf8(bytes) ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString() : bytes;
}
