/** Connects the APIs of Node.js to the current `World`. It must load before the product, which captures the timers. */

import crypto from 'node:crypto';
import syncFs from 'node:fs';
import fs from 'node:fs/promises';
import http from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import os from 'node:os';
import timers, { type TimerOptions } from 'node:timers';
import promisedTimers from 'node:timers/promises';
import { VirtualProcess } from './virtual-process.ts';
import { systemError } from './virtual-socket.ts';
import { VirtualTimer } from './virtual-timer.ts';
import { World } from './world.ts';

type Callback = (...values: unknown[]) => void;

interface Address {
  readonly host: string;
  readonly port: number;
}

/** An immediate takes time, or code that yields until the clock moves would never finish. */
const IMMEDIATE_MS = 0.02;
const START_WALL_MS = Date.UTC(2030, 0);

// Modules read the clock while they load.
World.current = new World({ seed: 0, latencyMs: 0 });
replaceTimers();
replaceClocks();
replaceRandomness();
replaceHost();
replaceNetwork();
syncBuiltinESMExports();

function replaceTimers(): void {
  const replacements = {
    setTimeout: (action: Callback, delayMs: number, ...values: unknown[]) =>
      new VirtualTimer(withValues(action, values), timerDelayMs(delayMs)),
    setInterval: (action: Callback, delayMs: number, ...values: unknown[]) =>
      new VirtualTimer(withValues(action, values), timerDelayMs(delayMs), { repeats: true }),
    setImmediate: (action: Callback, ...values: unknown[]) =>
      new VirtualTimer(withValues(action, values), IMMEDIATE_MS),
    clearTimeout: clearTimer,
    clearInterval: clearTimer,
    clearImmediate: clearTimer,
  };
  Object.assign(globalThis, replacements);
  Object.assign(timers, replacements);
  Object.assign(promisedTimers, {
    setTimeout: sleep,
    setImmediate: (value: unknown) => new Promise((resolve) => setImmediate(resolve, value)),
  });
  AbortSignal.timeout = (delayMs) => {
    const controller = new AbortController();
    setTimeout(() => controller.abort(new DOMException('timed out', 'TimeoutError')), delayMs).unref();
    return controller.signal;
  };
}

/** Wraps a callback only if it must, since the report of a leaked timer shows its source. */
function withValues(action: Callback, values: readonly unknown[]): () => void {
  return values.length === 0 ? action : () => action(...values);
}

function timerDelayMs(delayMs: number): number {
  return delayMs >= 1 && delayMs < 2 ** 31 ? Math.trunc(delayMs) : 1;
}

function clearTimer(timer: unknown): void {
  if (timer instanceof VirtualTimer) timer.close();
}

function sleep(delayMs: number, value: unknown, { signal }: TimerOptions = {}): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      signal?.removeEventListener('abort', abort);
      resolve(value);
    }, delayMs);
    const abort = (): void => {
      clearTimeout(timer);
      reject(Object.assign(systemError('ABORT_ERR'), { name: 'AbortError' }));
    };
    if (signal?.aborted === true) abort();
    else signal?.addEventListener('abort', abort, { once: true });
  });
}

function replaceClocks(): void {
  performance.now = () => World.current.clock.nowMs;
  Object.defineProperty(performance, 'nodeTiming', { get: () => ({ idleTime: performance.now() }) });
  Date.now = () => START_WALL_MS + Math.floor(performance.now());
  process.uptime = () => performance.now() / 1_000;
  os.uptime = process.uptime;
  process.cpuUsage = () => ({ user: 0, system: 0 });
}

function replaceRandomness(): void {
  Math.random = () => VirtualProcess.current.random();
  // `ws` pools the masks of its frames, and the pool outlives a world.
  Object.assign(crypto, {
    randomInt,
    randomBytes,
    randomUUID,
    randomFillSync: (bytes: Buffer) => bytes.fill(0),
  });
  Object.assign(globalThis.crypto, { randomUUID });
}

function randomInt(first: number, second?: number): number {
  const [min, max] = second === undefined ? [0, first] : [first, second];
  return min + Math.floor(Math.random() * (max - min));
}

function randomBytes(length: number): Buffer {
  return Buffer.from(Array.from({ length }, () => randomInt(256)));
}

function randomUUID(): string {
  return [4, 2, 2, 2, 6].map((length) => randomBytes(length).toString('hex')).join('-');
}

function replaceHost(): void {
  os.hostname = () => VirtualProcess.current.host;
  // Frames contain the process id. No real process has this one.
  Object.defineProperty(process, 'pid', { value: 2 ** 30 });
  // Some warnings appear once in each real process, so they are no part of a trace.
  process.emitWarning = () => undefined;
  Object.assign(fs, {
    statfs: () => Promise.resolve({ bavail: 1e8, bsize: 4_096, files: 0, ffree: 0 }),
    open: () => Promise.reject(systemError('ENOENT')),
  });
  // Root could create the nodes' directory, whose audit log all virtual nodes of the host would then share.
  Object.assign(syncFs, { mkdirSync: failAsMissing, readdirSync: failAsMissing });
}

function failAsMissing(): never {
  throw systemError('ENOENT');
}

function replaceNetwork(): void {
  Object.assign(net, { connect, createConnection: connect });
  Object.assign(http.Server.prototype, { listen });
  net.Socket.prototype.connect = () => {
    throw new Error('a virtual process attempted a real connection');
  };
}

function connect({ host, port }: Address): unknown {
  return World.current.network.connect(host, port);
}

function listen(this: http.Server, { host, port }: Address): http.Server {
  const close = World.current.network.listen(port, (socket) => {
    this.emit('connection', socket);
    setTimeout(() => socket.bytesRead === 0 && socket.destroy(), this.headersTimeout);
  });
  // The first listener is that of Node.js, which would enforce `headersTimeout` with a real timer.
  this.off('listening', this.listeners('listening')[0] as Callback);
  process.nextTick(() => this.emit('listening'));
  return Object.assign(this, { close, address: () => ({ address: host, port }) });
}
