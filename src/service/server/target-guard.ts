import type { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import type { Duplex } from 'node:stream';
import { shareAcrossCopies } from '../../client/share-across-copies.ts';
import {
  formatTarget,
  MISDIRECTED_FIELD,
  MISDIRECTED_STATUS,
  TARGET_FIELD,
  targetSuffix,
} from '../../http/target-field.ts';
import { getOrInsert } from '../../lib/base/get-or-insert.ts';
import { PROCESS_BOUNDARY } from '../../lib/process/connection-boundary.ts';
import type { HostPort } from '../registry/reachable-address.ts';

/** The services of one call of `join`, and the address at which it registers them. */
export interface JoinedServices {
  readonly names: readonly string[];
  readonly address: { readonly place: HostPort };
}

/** A server may be joined several times, even by different copies of the library. */
const JOINS = shareAcrossCopies('joinsByServer', new WeakMap<object, Set<JoinedServices>>());
const REFUSAL_HEADERS = { [MISDIRECTED_FIELD]: '1', 'cache-control': 'no-store' };
const REFUSAL_HEAD = `HTTP/1.1 ${MISDIRECTED_STATUS} Misdirected Request\r\n${MISDIRECTED_FIELD}: 1\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`;

/** Refuses the requests that are meant for a service which had the server's address earlier, before any handler. */
export class TargetGuard {
  readonly #joins: Set<JoinedServices>;
  readonly #own: JoinedServices;
  /** The last target that named these services. Nearly every request repeats it. */
  #accepted: string | undefined;

  constructor(server: object, own: JoinedServices) {
    this.#joins = getOrInsert(JOINS, server, () => new Set<JoinedServices>()).add(own);
    this.#own = own;
  }

  /** Intercepts the requests of an HTTP/1 or HTTP/2 server, or of an HTTP/2 session. */
  guard(source: EventEmitter): void {
    const emit = source.emit.bind(source);
    source.emit = (event: string | symbol, ...args: unknown[]): boolean => {
      // An application may take its streams from the sessions, which emit them before the server does.
      if (event === 'session') this.guard(args[0] as EventEmitter);
      return this.#refuse(event, args) || emit(event, ...args);
    };
  }

  /** Withdraws the names of a `join` that has failed. */
  remove(): void {
    this.#joins.delete(this.#own);
    this.#accepted = undefined;
  }

  /** Returns whether the event is a misdirected request, to which it has responded. */
  #refuse(event: string | symbol, args: readonly unknown[]): boolean {
    switch (event) {
      case 'request':
      case 'checkContinue':
      case 'checkExpectation': {
        const [request, response] = args as [IncomingMessage, ServerResponse];
        if (!this.#isMisdirected(request.headers)) return false;
        // The connection stays open, since a reset could overtake the response while the caller sends its body.
        PROCESS_BOUNDARY.run(request.socket, () =>
          response.writeHead(MISDIRECTED_STATUS, REFUSAL_HEADERS).end(),
        );
        return true;
      }
      case 'upgrade': {
        const [request, socket] = args as [IncomingMessage, Duplex];
        if (!this.#isMisdirected(request.headers)) return false;
        // Node's server no longer handles the errors of this socket, or closes it.
        socket.on('error', () => socket.destroy()).end(REFUSAL_HEAD, () => socket.destroy());
        return true;
      }
      case 'stream': {
        const [stream, headers] = args as [ServerHttp2Stream, IncomingHttpHeaders];
        if (!this.#isMisdirected(headers)) return false;
        stream.on('error', () => undefined).resume();
        if (stream.closed || stream.destroyed) return true;
        PROCESS_BOUNDARY.run(stream, () =>
          stream.respond({ ':status': MISDIRECTED_STATUS, ...REFUSAL_HEADERS }, { endStream: true }),
        );
        return true;
      }
      default:
        return false;
    }
  }

  /** A target with another address is accepted, since a service may pass on the headers of its own request. */
  #isMisdirected({ [TARGET_FIELD]: target }: IncomingHttpHeaders): boolean {
    if (typeof target !== 'string' || target === this.#accepted) return false;
    const here = [...this.#joins].find(({ address }) => target.endsWith(targetSuffix(address.place)));
    if (here === undefined) return false;
    const isOwn = [...this.#joins].some(({ names }) =>
      names.some((name) => formatTarget(name, here.address.place) === target),
    );
    if (isOwn) this.#accepted = target;
    return !isOwn;
  }
}
