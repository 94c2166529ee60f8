import { performance } from 'node:perf_hooks';
import { ForwardedCall } from '../../../http/forwarding/forwarded-call.ts';
import type { OutgoingRequest } from '../../../http/forwarding/forwarder.ts';
import type { ServerCall } from '../../../http/forwarding/server-call.ts';
import type { GatewayInstance } from '../../../routing/gateway-route.ts';
import type { Upstream } from '../instances/upstream.ts';
import { internalCall } from '../proxy/internal-call.ts';
import type { Traffic } from '../traffic/traffic.ts';

/** A mirrored copy of a request. */
export interface RequestCopy {
  readonly original: ServerCall;
  /** Chunks of the body; undefined if the request cannot be mirrored, for example because it is too long. */
  readonly body: readonly Uint8Array[] | undefined;
  /** Timeout in ms for the service's whole response. */
  readonly timeoutMs: number;
  readonly requestFor: (instance: GatewayInstance) => OutgoingRequest;
}

/**
 * Traffic mirroring: sends copies of requests to test services without waiting for their responses. A copy is dropped
 * if its service has no capacity, or if too many copies are in flight.
 */
export class Mirrors {
  readonly #max: number;
  readonly #traffic: Pick<Traffic, 'noteInstance'>;
  #open = 0;
  /** Number of copies that were dropped. */
  dropped = 0;

  /** @param traffic - counts the copies */
  constructor(max: number, traffic: Pick<Traffic, 'noteInstance'>) {
    this.#max = max;
    this.#traffic = traffic;
  }

  /** Number of copies in flight. */
  get open(): number {
    return this.#open;
  }

  send(upstream: Upstream, { original, body, timeoutMs, requestFor }: RequestCopy): void {
    if (this.#open >= this.#max || body === undefined) {
      this.dropped++;
      return;
    }
    let instanceId: string | undefined;
    const done = (): void => {
      this.#open--;
      if (instanceId === undefined) this.dropped++;
      else
        this.#traffic.noteInstance(
          upstream.service.name,
          instanceId,
          call.status,
          performance.now() - call.startMs,
        );
    };
    const call = internalCall(original.head, original.socket, done);
    for (const chunk of body) call.body.add(chunk, false);
    call.body.end(original.body.trailers);
    this.#open++;
    new ForwardedCall<GatewayInstance>(call, {
      upstream,
      rules: { timeoutMs, bodyBytesMax: Infinity, replayBytesMax: 0, isBestEffort: true },
      onAttempt: ({ id }) => (instanceId = id),
      requestFor: (instance) => {
        const { authority, path, fields } = requestFor(instance);
        return { authority, path, fields: [...fields, 'X-Kvorum-Mirror', 'true'] };
      },
      onResponse: ({ status, isEnd }) => {
        call.sendHead(status, [], isEnd);
        return call;
      },
      onFailure: ({ status }) => {
        call.sendHead(status, [], true);
        call.sendTrailers([]);
      },
    }).start();
  }
}
