import type { BodyHandler } from '../../../http/message.ts';
import { serveCaller } from '../../shared/serve-caller.ts';
import type { UnaryCall } from '../calls/etcd-call.ts';
import type { EtcdError } from '../calls/etcd-error.ts';
import { type MessageName, MESSAGES } from '../messages/messages.ts';
import type { GrpcFields } from './grpc-fields.ts';
import type { GrpcResponse } from './grpc-response.ts';
import { MessageFrames, wholeMessage } from './message-frames.ts';
import { unexpectedEofError } from './request-queue.ts';
import type { CallOwner, RunningCall } from './running-call.ts';
import type { RunningCalls } from './running-calls.ts';

/** A unary gRPC call: one request and its response. */
export class GrpcUnary implements BodyHandler, CallOwner {
  readonly #call: UnaryCall<MessageName, MessageName>;
  readonly #fields: GrpcFields;
  readonly #response: GrpcResponse;
  readonly #calls: RunningCalls;
  /** Reassembles a request that arrives in several chunks. Undefined if it arrived in one chunk, as most do. */
  #frames: MessageFrames | undefined;
  #running: RunningCall | undefined;

  constructor(
    call: UnaryCall<MessageName, MessageName>,
    fields: GrpcFields,
    response: GrpcResponse,
    calls: RunningCalls,
  ) {
    this.#call = call;
    this.#fields = fields;
    this.#response = response;
    this.#calls = calls;
  }

  onBody(bytes: Uint8Array, isEnd: boolean): void {
    if (!isEnd) this.#response.took(bytes.length);
    if (this.#response.isFinished) return;
    const { limits } = this.#calls;
    if (isEnd && this.#frames === undefined) {
      const message = wholeMessage(bytes, limits);
      if (message !== undefined) return this.#begin(message);
    }
    const frames = (this.#frames ??= new MessageFrames(limits, this.#fields.encoding));
    frames.add(bytes);
    // An oversized message is rejected before all of it has arrived.
    if (isEnd || frames.isTooLong) this.#begin();
  }

  onTrailers(): void {
    this.#begin();
  }

  onWritable(): void {
    this.#response.onDrain();
  }

  onSent(): void {
    this.#response.onDrain();
  }

  onReset(): void {
    this.#response.onReset();
    this.#finish();
  }

  refuse(error: EtcdError): void {
    this.#response.refuse(error);
    this.#finish();
  }

  /** @param fullMessage - the request, if it arrived in one chunk */
  #begin(fullMessage?: Uint8Array): void {
    const { request, response: name } = this.#call;
    try {
      const message = fullMessage ?? this.#frames?.next();
      if (message === undefined) throw unexpectedEofError();
      const decoded = MESSAGES[request].decode(message);
      const running = (this.#running = this.#calls.begin(this.#fields, this, this.#call));
      serveCaller(this.#fields, () => this.#call.handle(decoded, running)).then(
        (response) => this.#send(name, response),
        (error: unknown) => this.#fail(error),
      );
    } catch (error) {
      this.#fail(error);
    }
  }

  #send(name: MessageName, response: object): void {
    try {
      void this.#response.send(name, response);
      this.#response.finish();
      this.#finish();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.refuse(this.#calls.explain(error, this.#running));
  }

  #finish(): void {
    if (this.#running !== undefined) this.#calls.finish(this.#running);
  }
}
