import type { Socket } from 'node:net';
import { nextTick } from 'node:process';
import type { Balancer } from '../../../src/http/balancing/balancer.ts';
import type { Instance } from '../../../src/http/balancing/instance.ts';
import { ForwardedCall } from '../../../src/http/forwarding/forwarded-call.ts';
import type { Forwarder } from '../../../src/http/forwarding/forwarder.ts';
import type { InstanceExchange, InstanceHandler } from '../../../src/http/forwarding/instance-exchange.ts';
import { ServerCall } from '../../../src/http/forwarding/server-call.ts';
import type { Fields, RequestHead } from '../../../src/http/message.ts';
import { assert } from '../../../src/lib/base/assert.ts';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { createBalancer, instance } from '../../http/balancing/traffic.ts';
import { requestFor } from '../../http/http2/paired-connections.ts';
import type { Target } from './fuzz.ts';

const HOUR_MS = 3_600_000;
const INSTANCES = ['a', 'b', 'c'].map((id) => instance(id));
const CONTENT_TYPES = ['text/plain', 'text/plain', 'application/grpc', 'application/grpc-web'];
const STATUS_FIELDS: readonly Fields[] = [[], [], ['grpc-status', '0'], ['grpc-status', '14']];
const FAILURES = ['unreachable', 'not-sent', 'broken', 'malformed'] as const;
const CHUNK = new Uint8Array(100);
const ignore = (): void => undefined;

/** Two calls compete for one slot. Their callers, instances and deadlines act in any order that HTTP allows. */
export const FORWARDED_CALL_TARGET: Target = {
  name: 'forwarded calls',
  attack: async (random) => {
    // No timer fires during a case, so a backoff is either skipped or lasts to the end.
    const pauseMs = random.pick([0, 0, HOUR_MS]);
    const limits = { requestsInFlightMax: 1, retryPauseMinMs: pauseMs, retryPauseMaxMs: pauseMs };
    const balancer = createBalancer({ limits });
    if (random.chance(0.9)) balancer.update(INSTANCES, performance.now());
    const calls = [new RandomCall(balancer, random), new RandomCall(balancer, random)];
    const check = (): void => calls.forEach(({ forwarded }) => forwarded.checkInvariants());
    try {
      for (let n = random.integer(1, 30); n > 0; n--) {
        if (random.chance(0.05)) balancer.update(INSTANCES, performance.now());
        else random.pick(calls).act();
        check();
        await new Promise((resolve) => nextTick(resolve));
        check();
      }
    } finally {
      for (const { call } of calls) call.onReset();
    }
    check();
    assert(balancer.inFlight === 0, 'finished calls have freed their slots');
    return calls.some(({ call }) => call.hasHead && call.status < 400) ? 'taken' : 'refused';
  },
};

/** A forwarded call, with its caller and its instances. */
class RandomCall {
  readonly call: ServerCall;
  readonly forwarded: ForwardedCall<Instance>;
  readonly #random: SeededRandom;
  #isStarted = false;
  #exchange: RandomExchange | undefined;

  constructor(balancer: Balancer<Instance>, random: SeededRandom) {
    this.#random = random;
    const head = requestFor('/', {
      version: random.pick(['1.1', '2.0']),
      method: random.pick(['GET', 'PUT', 'POST']),
      fields: ['content-type', random.pick(CONTENT_TYPES)],
      isEnd: random.chance(0.3),
      upgrade: random.chance(0.2) ? 'websocket' : undefined,
    });
    const body = (): boolean => random.chance(0.5);
    this.call = new ServerCall(
      head,
      { head: ignore, body, trailers: body, consume: ignore, reset: ignore },
      { socket: {} as Socket, connection: { finish: ignore }, waitingBytes: 0, afterWrite: nextTick },
    );
    this.forwarded = new ForwardedCall(this.call, this.#createForwarder(balancer));
  }

  act(): void {
    const { call, forwarded } = this;
    const random = this.#random;
    if (!this.#isStarted && random.chance(0.8)) {
      this.#isStarted = true;
      forwarded.start();
    } else if (random.chance(0.5)) this.#exchange?.act();
    else if (random.chance(0.3)) call.onWritable();
    else if (random.chance(0.8)) this.#upload();
    else if (!call.isEnded) this.#interrupt();
  }

  /** The caller leaves, or a timer of the deadline fires. */
  #interrupt(): void {
    const { call, forwarded } = this;
    const random = this.#random;
    if (random.chance(0.3)) call.onReset();
    else if (random.chance(0.5)) forwarded.onTimeout();
    else if (!call.hasHead) forwarded.onQuiet();
  }

  #upload(): void {
    if (this.call.body.isComplete) return;
    if (this.#random.chance(0.1)) this.call.onTrailers(['x', 'y']);
    else this.call.onBody(CHUNK, this.#random.chance(0.2));
  }

  #createForwarder(balancer: Balancer<Instance>): Forwarder<Instance> {
    const { call } = this;
    const random = this.#random;
    return {
      upstream: {
        balancer,
        send: (_, request, handler) => (this.#exchange = new RandomExchange(request, handler, random)),
      },
      rules: {
        timeoutMs: 2 * HOUR_MS,
        bodyBytesMax: random.pick([150, Infinity, Infinity]),
        replayBytesMax: random.pick([0, 1_000]),
        isBestEffort: random.chance(0.1),
      },
      requestFor: () => ({ authority: 'a', path: '/', fields: [] }),
      onResponse: ({ status, fields, isEnd }) => {
        // A filter may replace the response.
        if (random.chance(0.05)) call.respond(403, []);
        else call.sendHead(status, fields, isEnd);
        return call;
      },
      onFailure: ({ status }) => {
        if (!call.hasHead) call.respond(status, []);
      },
      onCallerWait: () => ignore,
    };
  }
}

/** An instance that keeps to the contract of `InstanceHandler`, and is otherwise unpredictable. */
class RandomExchange implements InstanceExchange {
  readonly isHttp2: boolean;
  readonly #request: RequestHead;
  readonly #handler: InstanceHandler;
  readonly #random: SeededRandom;
  #state: 'sent' | 'responding' | 'finished' = 'sent';

  constructor(request: RequestHead, handler: InstanceHandler, random: SeededRandom) {
    this.isHttp2 = random.chance(0.5);
    this.#request = request;
    this.#handler = handler;
    this.#random = random;
  }

  act(): void {
    const random = this.#random;
    if (this.#state === 'finished') return;
    if (random.chance(0.2)) return this.#handler.onWritable();
    if (random.chance(0.2)) {
      this.#state = 'finished';
      return this.#handler.onFailure(random.pick(FAILURES), 'injected');
    }
    const isFirst = this.#state === 'sent';
    const isEnd = random.chance(0.2);
    const fields = random.pick(STATUS_FIELDS);
    this.#state = isEnd ? 'finished' : 'responding';
    if (isFirst) {
      const isUpgraded = this.#request.upgrade !== undefined && !isEnd;
      const status = random.pick([isUpgraded ? 101 : 200, 200, 503]);
      this.#handler.onHead({
        status,
        reason: '',
        fields,
        length: random.chance(0.5) ? undefined : 1_000,
        isEnd,
      });
    } else if (isEnd && random.chance(0.5)) this.#handler.onTrailers(fields);
    else this.#handler.onBody(CHUNK, isEnd);
  }

  body(): boolean {
    return this.#state === 'finished' || this.#random.chance(0.6);
  }

  trailers(): void {}

  pause(): void {}

  resume(): void {}

  abort(): void {
    this.#state = 'finished';
  }
}
