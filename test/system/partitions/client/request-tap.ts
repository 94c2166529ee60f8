import { WebSocket } from 'ws';
import { kindOfBody } from '../../../../src/client/calls/call.ts';
import { decodeClientFrames, encodeClientFrames } from '../../../../src/wire/client-codec.ts';
import type { CommandFrame } from '../../../../src/wire/client-frames.ts';
import type { ClientFrame } from '../../../../src/wire/frames.ts';
import { encodeServerFrames } from '../../../../src/wire/server-codec.ts';
import { VirtualProcess } from '../../../support/virtual/virtual-process.ts';

type Send = (this: WebSocket, message: Uint8Array, onSent?: () => void) => void;

const TAPS = new WeakMap<VirtualProcess, RequestTap>();
const BUSY = {
  kind: 'error',
  code: 'TOO_BUSY',
  outcome: 'not-applied',
  message: 'injected',
  leader: undefined,
} as const;

const prototype: { send: Send } = WebSocket.prototype;
const { send } = prototype;
prototype.send = function (message, onSent) {
  send.call(this, TAPS.get(VirtualProcess.current)?.intercept(this, message) ?? message, onSent);
};

/** Observes the requests of the current process as they leave it, and refuses retries as a busy node would. */
export class RequestTap {
  /** If set, the next retries are refused with this `retryAfterMs`. */
  refusalMs: number | undefined;
  readonly #messages: Buffer[] = [];
  readonly #stamps = new Set<string>();
  #onRequest: ((kind: string) => void) | undefined;

  constructor() {
    TAPS.set(VirtualProcess.current, this);
  }

  hasSent(text: string): boolean {
    return this.#messages.some((message) => message.includes(text));
  }

  /** Resolves in the calling process, once this many different kinds of requests have left, and before the last one arrives. */
  untilKinds(count: number): Promise<void> {
    const caller = VirtualProcess.current;
    const kinds = new Set<string>();
    return new Promise((resolve) => {
      this.#onRequest = (kind) => {
        if (kinds.add(kind).size < count) return;
        this.#onRequest = undefined;
        caller.run(resolve);
      };
    });
  }

  /** Returns the message without the requests that it has refused. */
  intercept(socket: WebSocket, message: Uint8Array): Uint8Array {
    this.#messages.push(Buffer.from(message));
    const frames = decodeClientFrames(message);
    for (const frame of frames) if ('request' in frame) this.#onRequest?.(kindOf(frame));
    const commands = frames.filter((frame) => frame.kind === 'command').filter(({ session }) => session);
    const hasRetry = commands.some((command) => this.#stamps.has(stampOf(command)));
    for (const command of commands) this.#stamps.add(stampOf(command));
    const retryAfterMs = this.refusalMs;
    if (!hasRetry || retryAfterMs === undefined) return message;
    this.refusalMs = undefined;
    const refusals = encodeServerFrames(commands.map(({ request }) => ({ ...BUSY, request, retryAfterMs })));
    VirtualProcess.current.run(() => socket.emit('message', refusals, true));
    return encodeClientFrames(frames.filter((frame) => !commands.includes(frame as CommandFrame)));
  }
}

function kindOf(frame: ClientFrame): string {
  return 'body' in frame ? `${frame.machine} ${kindOfBody(frame.body)}` : frame.kind;
}

function stampOf({ session }: CommandFrame): string {
  return `${session?.id} ${session?.sequence}`;
}
