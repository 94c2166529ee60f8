import type { ClientOptions, ReadOptions } from '../../../../src/client/options.ts';
import type { Fault } from '../../../support/virtual/inject-fault.ts';
import type { Topology } from './topology.ts';

/** One case, as plain data. */
export interface Plan {
  /** Decides the latency of each segment, and every process's random numbers. */
  readonly seed: number;
  readonly nodes: number;
  readonly latencyMs: number;
  /** Whether the log is compacted so early that a returning node needs a snapshot. */
  readonly hasShortLog: boolean;
  readonly apps: readonly AppSettings[];
  readonly steps: readonly Step[];
  /** A fault that begins at the heal and stays. It leaves a majority reachable, so everything must recover in spite of it. */
  readonly lasting?: Fault | undefined;
}

export interface AppSettings extends Pick<
  ClientOptions,
  'inFlightMax' | 'watchBufferMax' | 'failFastAfterMs' | 'standby' | 'standbyDelayMs'
> {
  /** Whether the application is given only the last node's address. */
  readonly hasOneEndpoint?: boolean;
  readonly topology?: Topology;
}

export interface Step {
  /** Time since the previous step. Steps do not wait for each other. */
  readonly afterMs: number;
  /** Ties the step to a request: it runs earlier, as soon as its application has sent this many different kinds of requests. */
  readonly atRequest?: number;
  /** Index of the application that acts, or that a fault is aimed at. */
  readonly app: number;
  readonly act: Action | Operation | TimedFault;
}

export type TimedFault = Fault & { readonly forMs: number };

/** What an operator does. `node` is an offset from the leader. */
export type Operation =
  | { readonly kind: 'restart-app' }
  | { readonly kind: 'reload-proxies' }
  | { readonly kind: 'compact' }
  | { readonly kind: 'refuse-retry'; readonly retryAfterMs: number }
  | { readonly kind: 'transfer' | 'demote' | 'replace'; readonly node: number };

/** The deadline of each call of an action. Without `timeoutMs`, there is none. */
export interface Deadline {
  readonly timeoutMs?: number;
  /** Whether the caller aborts a signal at that time, instead of passing a timeout. */
  readonly bySignal?: boolean;
}

/** The parameters of each thing that an application does. */
interface ActionParameters {
  put: { key: number };
  delete: { key: number };
  txn: { key: number };
  transact: { key: number };
  increment: object;
  read: { key: number; options: ReadOptions };
  burst: { calls: number; gapMs: number };
  abort: { calls: number; afterMs: number; signals: 'one' | 'one each' | 'one, shared with a watch' };
  watch: { start: 'next change' | 'revision' | 'state'; thenPuts: boolean; readerDelayMs: number };
  'watch-then-read': { options: ReadOptions };
  mirror: object;
  lease: { ttlMs: number };
  lock: { method: 'lock' | 'tryLock' | 'run' | 'lead'; ttlMs: number; holdMs: number };
  observe: object;
  register: { ttlMs: number; holdMs: number; next: 'stay' | 'drain' | 'drain and pass' | 'close' };
  view: { scope: 'one service' | 'all services' };
  order: object;
  job: { holdMs: number };
}

export type ActionKind = keyof ActionParameters;

export type Action<Kind extends ActionKind = ActionKind> = {
  [Each in Kind]: Readonly<{ kind: Each } & ActionParameters[Each] & Deadline>;
}[Kind];
