/**
 * A benchmark subprocess: `node stub-node.js PORT` speaks to clients like a node, with the same WebSockets and frames.
 * It stores nothing, and responds to every put and get immediately. Its rate under load is therefore the highest that
 * the load generator and the client library can reach.
 */

import { type WebSocket, WebSocketServer } from 'ws';
import { PROTOCOL_VERSION } from '../../src/lib/base/version.ts';
import { decodeClientFrames } from '../../src/wire/client-codec.ts';
import type { CommandFrame, QueryFrame } from '../../src/wire/client-frames.ts';
import type { ClientFrame, ServerFrame } from '../../src/wire/frames.ts';
import { encodeServerFrames } from '../../src/wire/server-codec.ts';
import { PROTOCOL_HEADER } from '../../src/wire/wire-limits.ts';
import { VALUE } from '../benchmarks/keys.ts';

/** Maximum number of responses per message, so that the client handles the first batch while the next is being created. */
const RESPONSES_PER_MESSAGE = 64;

const HOST = '127.0.0.1';
const port = Number(process.argv[2]);
const server = new WebSocketServer({ host: HOST, port, perMessageDeflate: false, skipUTF8Validation: true });
server.on('headers', (headers) => headers.push(`${PROTOCOL_HEADER}: ${PROTOCOL_VERSION}`));
server.on('connection', serve);

function serve(socket: WebSocket): void {
  let revision = 0;
  socket.on('error', () => socket.terminate());
  socket.on('message', (message: Buffer) => {
    const responses = decodeClientFrames(message).flatMap((frame) => respond(frame, ++revision) ?? []);
    for (let from = 0; from < responses.length; from += RESPONSES_PER_MESSAGE)
      socket.send(encodeServerFrames(responses.slice(from, from + RESPONSES_PER_MESSAGE)));
  });
}

function respond(frame: ClientFrame, revision: number): ServerFrame | undefined {
  switch (frame.kind) {
    case 'hello': {
      const members = [{ id: 1, address: `${HOST}:${port}` }];
      return { kind: 'welcome', clusterId: 'stub', nodeId: 1, members, leader: 1 };
    }
    case 'command':
      return result(frame, revision, commandResult(frame, revision));
    case 'query':
      return result(frame, revision, { kind: 'get', entry: record('key', revision) });
    case 'ping':
      return { kind: 'pong' };
    default:
      return undefined; // the benchmarks send no other frames
  }
}

function result({ request }: CommandFrame | QueryFrame, revision: number, result: unknown): ServerFrame {
  return { kind: 'result', request, revision, index: revision, result };
}

function commandResult({ machine }: CommandFrame, revision: number): unknown {
  if (machine === 'sessions') return { kind: 'opened', id: 1, ttlMs: 60_000 };
  return { kind: 'put', revision, createRevision: 1, version: revision };
}

function record(key: string, revision: number): unknown {
  return { key, value: VALUE, createRevision: 1, modRevision: revision, version: revision };
}
