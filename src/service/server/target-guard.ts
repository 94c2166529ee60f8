import type { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import type { Duplex } from 'node:stream';
import { shareAcrossCopies } from '../../client/share-across-copies.ts';
import {
  MISDIRECTED_FIELD,
  MISDIRECTED_STATUS,
  TARGET_FIELD,
  targetSuffix,
} from '../../http/target-field.ts';
import { PROCESS_BOUNDARY } from '../../lib/process/connection-boundary.ts';
import type { HostPort } from '../registry/reachable-address.ts';

/** The services of one call of `join`, and the address at which it registers them. */
export interface JoinedServices {
  readonly names: readonly string[];
  readonly address: { readonly place: HostPort; readonly problem: string | undefined };
  /** Whether other services may be registered at the address on purpose. */
  readonly sharesAddress: boolean | undefined;
  /** For a worker of `node:cluster`, which also gets the requests for the other workers of its primary. */
  readonly primary: string | undefined;
}

/** A server may be joined several times, even by different copies of the library. */
const JOINS = shareAcrossCopies('joinsByServer', new WeakMap<object, Set<JoinedServices>>());
/** A refusal repeats the target, and a lenient parser lets characters through that a response must not contain. */
const PRINTABLE = /^[ -~]+$/;

/** Refuses the requests that are meant for a service which had the server's address earlier, before any handler. */
export class TargetGuard {
  readonly #joins: Set<JoinedServices>;
  readonly #joined: JoinedServices;
  /** The last target that named these services. Nearly every request repeats it. */
  #accepted: string | undefined;
  #hasWarned = false;

  constructor(server: object, joined: JoinedServices) {
    this.#joins = JOINS.getOrInsertComputed(server, () => new Set<JoinedServices>()).add(joined);
    this.#joined = joined;
  }

  /** Intercepts the requests of an HTTP/1 or HTTP/2 server, or of an HTTP/2 session. Returns a function that ends it. */
  guard(source: EventEmitter): () => void {
    const emit = source.emit.bind(source);
    const guarded = (event: string | symbol, ...args: unknown[]): boolean => {
      // An application may take its streams from the sessions, which emit them before the server does.
      if (event === 'session') this.guard(args[0] as EventEmitter);
      return this.#refuse(event, args) || emit(event, ...args);
    };
    source.emit = guarded;
    return () => {
      if (source.emit === guarded) source.emit = emit;
    };
  }

  /** Withdraws the names of a `join` that has failed. */
  remove(): void {
    this.#joins.delete(this.#joined);
    this.#accepted = undefined;
  }

  /** Returns whether the event is a misdirected request, to which it has responded. */
  #refuse(event: string | symbol, args: readonly unknown[]): boolean {
    switch (event) {
      case 'request':
      case 'checkContinue':
      case 'checkExpectation': {
        const [request, response] = args as [IncomingMessage, ServerResponse];
        const target = this.#check(request.headers, request.rawHeaders);
        if (target === undefined) return false;
        // The connection stays open, since a reset could overtake the response while the caller sends its body.
        PROCESS_BOUNDARY.run(request.socket, () =>
          response.writeHead(MISDIRECTED_STATUS, refusalHeaders(target)).end(),
        );
        return true;
      }
      case 'upgrade': {
        const [request, socket] = args as [IncomingMessage, Duplex];
        const target = this.#check(request.headers, request.rawHeaders);
        if (target === undefined) return false;
        // Node's server no longer handles the errors of this socket, or closes it.
        socket.on('error', () => socket.destroy()).end(refusalHead(target), () => socket.destroy());
        return true;
      }
      case 'stream': {
        const [stream, headers, , rawHeaders] = args as [
          ServerHttp2Stream,
          IncomingHttpHeaders,
          number,
          string[]?,
        ];
        const target = this.#check(headers, rawHeaders);
        if (target === undefined) return false;
        stream.on('error', () => undefined).resume();
        if (stream.closed || stream.destroyed) return true;
        PROCESS_BOUNDARY.run(stream, () =>
          stream.respond({ ':status': MISDIRECTED_STATUS, ...refusalHeaders(target) }, { endStream: true }),
        );
        return true;
      }
      default:
        return false;
    }
  }

  /** Returns the request's target if it is misdirected. Otherwise hides the target from the handlers. */
  #check(headers: IncomingHttpHeaders, rawHeaders: string[] = []): string | undefined {
    const target = headers[TARGET_FIELD];
    if (typeof target !== 'string' || target === '') return undefined;
    if (!this.#isMisdirected(target)) {
      clearTarget(headers, rawHeaders);
      return undefined;
    }
    if (!this.#hasWarned) warnOfRefusal(target);
    this.#hasWarned = true;
    return target;
  }

  /**
   * A target with another address is accepted, since a proxy that has not joined may pass on the headers of a request.
   * Until the server's address is known, it may be any.
   */
  #isMisdirected(target: string): boolean {
    if (target === this.#accepted) return false;
    const joins = [...this.#joins];
    const isHere = joins.some(
      ({ address }) => address.problem !== undefined || target.endsWith(targetSuffix(address.place)),
    );
    if (!isHere || !PRINTABLE.test(target)) return false;
    const [name = '', second] = target.split('/');
    const isOwn = joins.some(
      ({ names, sharesAddress, primary }) =>
        sharesAddress === true || names.includes(name) || (primary !== undefined && second === primary),
    );
    if (isOwn) this.#accepted = target;
    return !isOwn;
  }
}

/**
 * A handler that passed the target on could get a refusal of it and relay that, and the caller would run the handler
 * again. The header stays with an empty value, since Node has counted the raw headers for `headersDistinct`.
 */
function clearTarget(headers: IncomingHttpHeaders, rawHeaders: string[]): void {
  headers[TARGET_FIELD] = '';
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at];
    if (name?.length === TARGET_FIELD.length && name.toLowerCase() === TARGET_FIELD) rawHeaders[at + 1] = '';
  }
}

function refusalHeaders(target: string): Record<string, string> {
  return { [MISDIRECTED_FIELD]: target, 'cache-control': 'no-store' };
}

function refusalHead(target: string): string {
  return `HTTP/1.1 ${MISDIRECTED_STATUS} Misdirected Request\r\n${MISDIRECTED_FIELD}: ${target}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`;
}

function warnOfRefusal(target: string): void {
  process.emitWarning(
    `refused a request for ${target}, which is not a service of this server. That is expected after a crash of that service. If it shares this address on purpose, pass \`sharesAddress: true\` to this server's join()`,
    { code: 'KVORUM_MISDIRECTED' },
  );
}
