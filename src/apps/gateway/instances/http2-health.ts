import {
  decodeHealthStatus,
  encodeHealthRequest,
  HEALTH_PATH,
  NO_RESPONSE,
  SERVING,
} from '../../../http/grpc-health.ts';
import type { ResponseHandler, Fields, RequestHead } from '../../../http/message.ts';
import {
  InstanceLink,
  type InstanceAddress,
  type InstanceLinkLimits,
} from '../../../http/sockets/instance-link.ts';
import { RunningTimer } from '../../../http/sockets/running-timer.ts';
import { formatHostPort } from '../../../lib/text/format-host-port.ts';
import { HEALTH_CHECK_TIMEOUT_MS } from './http1-health.ts';

/** Serving states of the gRPC health checking protocol (`grpc.health.v1`), by number. */
const GRPC_STATES = ['unknown', 'serving', 'not serving', 'unknown to the instance'];

/** A health check request. */
export interface HealthCheckRequest {
  /** Path to check. For gRPC, a slash followed by the service name; a bare slash checks the whole server. */
  readonly path: string;
  /** Authority of the request; by default the instance's address. */
  readonly host?: string | undefined;
  readonly isGrpc: boolean;
}

/** Runs an HTTP/2 or gRPC health check. Returns the problem, or undefined if the instance is healthy. */
export function checkHttp2Health(
  address: InstanceAddress,
  { path, host, isGrpc }: HealthCheckRequest,
  limits: InstanceLinkLimits,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const end = (problem: string | undefined): void => {
      timer[Symbol.dispose]();
      connection.close();
      resolve(problem);
    };
    const timer = new RunningTimer(HEALTH_CHECK_TIMEOUT_MS, () => end(NO_RESPONSE));
    const connection = new InstanceLink(address, limits, () => undefined);
    const exchange = connection.sendRequest(
      { ...healthRequestHead(address, path, isGrpc), ...(host !== undefined && { authority: host }) },
      new HealthResponseHandler(isGrpc, end),
    );
    if (isGrpc) exchange.body(encodeHealthRequest(path.slice(1)), true);
  });
}

function healthRequestHead(
  { address, port, tls }: InstanceAddress,
  path: string,
  isGrpc: boolean,
): RequestHead {
  return {
    version: '2.0',
    method: isGrpc ? 'POST' : 'GET',
    scheme: tls === undefined ? 'http' : 'https',
    authority: formatHostPort(address, port),
    path: isGrpc ? HEALTH_PATH : path,
    fields: isGrpc ? ['content-type', 'application/grpc', 'te', 'trailers'] : [],
    length: undefined,
    isEnd: !isGrpc,
    upgrade: undefined,
    isAwaitingContinue: false,
  };
}

class HealthResponseHandler implements ResponseHandler {
  readonly #isGrpc: boolean;
  readonly #onFault: (problem: string | undefined) => void;
  /** Bytes of the gRPC message, including its 5-byte prefix. */
  #message: Buffer = Buffer.alloc(0);

  constructor(isGrpc: boolean, onFault: (problem: string | undefined) => void) {
    this.#isGrpc = isGrpc;
    this.#onFault = onFault;
  }

  onHead({ status, fields }: { readonly status: number; readonly fields: Fields }): void {
    if (status < 200 || status >= 300) this.#onFault(`status ${status}`);
    else if (!this.#isGrpc) this.#onFault(undefined);
    // A call that fails immediately has no message, and carries its status in the headers.
    else if (fields.includes('grpc-status')) this.onTrailers(fields);
  }

  onBody(bytes: Uint8Array): void {
    if (this.#message.length < 100) this.#message = Buffer.concat([this.#message, bytes]);
  }

  onTrailers(fields: Fields): void {
    const outcome = fields[fields.indexOf('grpc-status') + 1];
    const state = decodeHealthStatus(this.#message);
    if (outcome !== '0') this.#onFault(`gRPC status ${outcome}`);
    else
      this.#onFault(state === SERVING ? undefined : `it is ${GRPC_STATES[state] ?? 'in an unknown state'}`);
  }

  onHints(): void {}

  onWritable(): void {}

  onReset(): void {
    this.#onFault(NO_RESPONSE);
  }
}
