import { promisify } from 'node:util';
import type { BodyHandler } from '../../../http/message.ts';
import { serveCaller } from '../../shared/serve-caller.ts';
import type { StreamCall } from '../calls/etcd-call.ts';
import type { EtcdError } from '../calls/etcd-error.ts';
import { MESSAGES, type MessageName } from '../messages/messages.ts';
import type { GrpcFields } from './grpc-fields.ts';
import type { GrpcResponse } from './grpc-response.ts';
import { MessageFrames } from './message-frames.ts';
import { RequestQueue } from './request-queue.ts';
import type { CallOwner, RunningCall } from './running-call.ts';
import { NO_TIMEOUT, type RunningCalls } from './running-calls.ts';

const DONE = Promise.resolve();
const nextTurn = promisify(setImmediate);

/** A streaming gRPC call: a stream of responses, and often a stream of requests too. */
export class GrpcStream implements BodyHandler, CallOwner {
  readonly #response: GrpcResponse;
  readonly #requests: RequestQueue<object>;
  readonly #calls: RunningCalls;
  #running: RunningCall | undefined;

  constructor(
    call: StreamCall<MessageName, MessageName>,
    fields: GrpcFields,
    response: GrpcResponse,
    calls: RunningCalls,
  ) {
    this.#response = response;
    this.#calls = calls;
    this.#requests = new RequestQueue(
      new MessageFrames(calls.limits, fields.encoding),
      (message) => MESSAGES[call.request].decode(message),
      (bytes) => response.took(bytes),
    );
    void this.#run(call, fields);
  }

  onBody(bytes: Uint8Array, isEnd: boolean): void {
    this.#requests.add(bytes, isEnd);
  }

  onTrailers(): void {
    this.#requests.add(new Uint8Array(), true);
  }

  onWritable(): void {
    this.#response.onDrain();
  }

  onSent(): void {
    this.#response.onDrain();
  }

  onReset(): void {
    this.#response.onReset();
    this.#leave();
  }

  async #run(call: StreamCall<MessageName, MessageName>, fields: GrpcFields): Promise<void> {
    try {
      const running = (this.#running = this.#calls.begin(fields, this, NO_TIMEOUT));
      this.#response.begin();
      await serveCaller(fields, () =>
        call.handle(this.#requests, (response) => this.#send(call.response, response), running),
      );
      this.#response.finish();
    } catch (error) {
      this.#response.refuse(this.#calls.explain(error, this.#running));
    }
    this.#leave();
  }

  #send(name: MessageName, response: object): Promise<void> {
    const drained = this.#response.send(name, response);
    if (!this.#response.isFinished) return drained ?? DONE;
    this.#leave();
    // Yield to the event loop, so that a handler that has not checked its signal yet cannot block the process.
    return nextTurn();
  }

  refuse(error: EtcdError): void {
    this.#response.refuse(error);
    this.#leave();
  }

  /** Ends the request stream and aborts the signal, after which the handler returns on its own. */
  #leave(): void {
    this.#requests.cancel();
    if (this.#running !== undefined) this.#calls.finish(this.#running);
  }
}
