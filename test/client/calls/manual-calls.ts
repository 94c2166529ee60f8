import { setImmediate as nextTurn } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import type { CallKind, Reply } from '../../../src/client/calls/call.ts';
import { Calls } from '../../../src/client/calls/calls.ts';
import { PutPacker } from '../../../src/client/calls/packed-put.ts';
import { SeenRevision } from '../../../src/client/calls/seen-revision.ts';
import { WatchBarrier } from '../../../src/client/calls/watch-barrier.ts';
import type { CallOptions, ClientSettings } from '../../../src/client/options.ts';
import { unpackBatch } from '../../../src/core/machine/root/batch/batch-requests.ts';
import { isBatch } from '../../../src/core/machine/root/built-in-requests.ts';
import { ERROR_FACTS, type ErrorCode, type StoreError } from '../../../src/lib/base/errors.ts';
import type { ClientFrame } from '../../../src/wire/frames.ts';
import type { Untyped } from '../../support/untyped.ts';

type Request = ClientFrame & { readonly request: number };

const SETTINGS = { timeoutMs: 60_000, inFlightMax: 64, queueMax: 64, backoffMinMs: 1, backoffMaxMs: 1 };
const asReply = (reply: Reply): Reply => reply;

/** A client's `Calls` without sockets. The test reads the requests, and decides each response and each change of the link. */
export class ManualCalls {
  /** The requests that have no response yet. */
  readonly pending: Request[] = [];
  /** Each request so far, such as `put a` or `put a, put b`, and for whom it was made. */
  readonly sent: string[] = [];
  /** The reply or the error of each completed call, by its name. */
  readonly outcomes: Map<string, Reply | StoreError> = new Map();
  readonly link: Untyped = {
    writable: true,
    send: (frame: Request, caller: string) => {
      this.pending.push(frame);
      this.sent.push(describe(frame) + (caller === '' ? '' : ` for ${caller}`));
    },
  };
  readonly links: Untyped = {
    current: this.link,
    leader: this.link,
    endpoints: ['node:1'],
    target: {},
    failures: {},
    opened: 0,
    open: () => this.links.opened++,
    markUnavailable: () => undefined,
  };
  readonly seen: SeenRevision = new SeenRevision();
  readonly barrier: WatchBarrier = new WatchBarrier();
  readonly calls: Calls;
  /** The store's revision, which each put raises. */
  revision = 10;
  readonly #packer = new PutPacker();

  constructor(settings: Partial<ClientSettings> = {}) {
    let request = 0;
    const all = { ...SETTINGS, ...settings } as ClientSettings;
    this.calls = new Calls(all, this.links, () => ++request, this.seen, this.barrier);
    onTestFinished(() => {
      this.links.leader = undefined;
      return this.calls.close();
    });
  }

  /** Returns calls that have an open session, and whose node offers batches of this size. */
  static async withSession(settings: Partial<ClientSettings> = {}, batchMax = 1): Promise<ManualCalls> {
    const manual = new ManualCalls(settings);
    manual.put('first');
    await manual.respondToAll();
    manual.calls.onLoad({ kind: 'load', inFlightMax: 1_024, batchMax, getsMax: batchMax });
    manual.sent.length = 0;
    manual.outcomes.clear();
    return manual;
  }

  submit(name: string, kind: CallKind, machine: string, body: unknown, options: CallOptions = {}): void {
    this.#record(
      name,
      this.calls.submit(kind, machine, () => body, options, asReply),
    );
  }

  /** Makes a put on the general path. */
  put(key: string, options: CallOptions = {}, value = ''): void {
    this.submit(key, 'session-command', 'kv', this.#packer.pack(key, value), options);
  }

  /** Makes a put on the fast path, if that accepts it. Returns whether it did. */
  groupPut(key: string, value = ''): boolean {
    const result = this.calls.submitPut(this.#packer.pack(key, value)!, asReply);
    if (result === undefined) this.put(key, {}, value);
    else this.#record(key, result);
    return result !== undefined;
  }

  get(key: string, options: CallOptions = {}, consistency = 'linearizable'): void {
    const kind = consistency === 'stale' ? 'stale-query' : 'query';
    this.submit(key, kind, 'kv', { body: { kind: 'get', key }, consistency }, options);
  }

  /** Responds to the oldest pending request, by default with its success. */
  respond(result?: unknown): void {
    const frame = this.pending.shift()!;
    result ??= this.#resultOf(frame);
    const { revision } = this;
    this.calls.onResult({ kind: 'result', request: frame.request, result, revision, index: 1, staleMs: 0 });
    this.calls.pump();
  }

  /** Refuses the oldest pending request. */
  refuse(code: ErrorCode): void {
    const { request } = this.pending.shift()!;
    const { outcome } = ERROR_FACTS[code];
    this.calls.onError({ kind: 'error', request, code, outcome, message: 'no', leader: undefined });
    this.calls.pump();
  }

  async respondToAll(): Promise<void> {
    for (await this.turn(); this.pending.length > 0; await this.turn())
      while (this.pending.length > 0) this.respond();
  }

  /** Replaces the link, which loses the pending requests. */
  switchTo(role: 'leader' | 'follower' | 'none'): void {
    this.links.current = role === 'none' ? undefined : this.link;
    this.links.leader = role === 'leader' ? this.link : undefined;
    this.pending.length = 0;
    this.calls.onSwitch();
  }

  /** Waits for the sends and rejections that the client has deferred. Returns `ok`, or the code and outcome, of each completed call. */
  async turn(): Promise<Readonly<Record<string, string>>> {
    await nextTurn();
    await nextTurn();
    return Object.fromEntries(Array.from(this.outcomes, ([name, each]) => [name, textOf(each)]));
  }

  #record(name: string, result: Promise<Reply>): void {
    const record = (outcome: Reply | StoreError): unknown => this.outcomes.set(name, outcome);
    result.then(record, record);
  }

  #resultOf(frame: Request): unknown {
    if (frame.kind !== 'command') return {};
    if (frame.machine !== 'kv') return { id: 1 };
    if (isBatch(frame.machine, frame.body))
      return unpackBatch(frame.body).flatMap(() => [++this.revision, 1, 2]);
    return { kind: 'put', revision: ++this.revision, createRevision: 1, version: 2 };
  }
}

const textOf = (each: Reply | StoreError): string => ('code' in each ? `${each.code} ${each.outcome}` : 'ok');

function describe(frame: ClientFrame): string {
  if (frame.kind !== 'command' && frame.kind !== 'query') return frame.kind;
  const bodies: Untyped = isBatch(frame.machine, frame.body) ? unpackBatch(frame.body) : [frame.body];
  return bodies.map(({ kind, key, keys = [key] }: Untyped) => [kind, ...keys].join(' ').trim()).join(', ');
}
