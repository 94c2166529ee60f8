/**
 * Records which of a handler's promises depend on which. That shows whether the handler still awaits a wait, and whether
 * it has handled a rejection. JavaScript has no API for either, so three things are observed during a turn:
 *
 * - Each new promise gets the prototype of `TrackedPromise`, whose `then` reports the subscriber.
 * - `await` does not call `then` on a native promise, and V8's hook does not name the async function that awaits. For a
 *   promise with another `constructor`, `await` creates a wrapper, and the hook names the function's promise as its parent.
 * - `Promise.race`, `any`, `all` and `allSettled` are replaced, because nothing else links their entrants to their result.
 *   So is `Promise.resolve`, which must not wrap a tracked promise.
 *
 * Only the handler runs during a turn, so no other code sees the replacements.
 */

import type { HookCallbacks } from 'node:v8';
import { isHandled, link, type PromiseNode, settle } from './promise-node.ts';
import { hookPromises, ignore } from './run-turn.ts';

type Callback<Result> = ((value: unknown) => Result | PromiseLike<Result>) | null | undefined;
type Combinator = (this: unknown, entrants: Iterable<unknown>) => Promise<unknown>;
type CombinatorName = (typeof COMBINATORS)[number];
type Resolve = (this: unknown, value: unknown) => unknown;

interface TrackedNode extends PromiseNode {
  readonly tracker: PromiseTracker;
}

/** The property of a promise that holds its node. A `WeakMap` would double the CPU time of a turn. */
const NODE = Symbol('kvorum.promiseNode');
const COMBINATORS = ['race', 'any', 'all', 'allSettled'] as const;

interface WithNode {
  [NODE]?: TrackedNode;
}

/** Behaves as a native promise, apart from its `constructor` during a turn. */
class TrackedPromise extends Promise<unknown> {
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  static {
    Reflect.defineProperty(this.prototype, 'constructor', {
      get(this: object) {
        const node = nodeOf(this);
        return node?.tracker.onConstructorRead(node) === true ? TrackedPromise : Promise;
      },
    });
  }

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<Value, Recovered>(
    onFulfilled?: Callback<Value>,
    onRejected?: Callback<Recovered>,
  ): Promise<Value | Recovered> {
    const subscribe = (): Promise<Value | Recovered> => super.then(onFulfilled, onRejected);
    const node = nodeOf(this);
    return node?.tracker.onThen(node, subscribe, onFulfilled) ?? subscribe();
  }
}

/** Tracks the promises of one execution. */
export class PromiseTracker {
  /** Set if a race was decided while the runtime, which has no promise hooks, hid what one of its entrants awaits. */
  hasHiddenEntrant = false;
  /** Number of the running or latest turn, counted from 1. */
  turn = 0;
  /** False between turns, and while the tracker itself uses promises. */
  #isTracking = false;
  #hasHooks = false;
  /** The promise whose `constructor` was just read. The next new promise wraps it, unless the handler has read it. */
  #wrapped: PromiseNode | undefined;
  /** The promise that the running job resolves with another one. */
  #adopter: PromiseNode | undefined;
  #settledCount = 0;
  /** The promises of this turn that may be rejected without a handler. */
  #unwatched: Promise<unknown>[] = [];
  #rejections: { readonly node: PromiseNode; readonly reason: unknown }[] = [];

  /** Tracks promises until the returned function is called at the end of the turn. */
  observeTurn(): () => void {
    const hooks: HookCallbacks = {
      init: (promise, parent) => this.#onInit(promise, parent),
      before: (promise) => this.#onJob(promise),
      settled: (promise) => this.#onSettled(promise),
    };
    this.turn++;
    const unhook = hookPromises(hooks);
    const originals = COMBINATORS.map((name) => [name, Reflect.get(Promise, name) as Combinator] as const);
    for (const [name, original] of originals) Reflect.set(Promise, name, this.#replace(name, original));
    const resolve = Reflect.get(Promise, 'resolve') as Resolve;
    Reflect.set(Promise, 'resolve', keepTracked(resolve));
    this.#hasHooks = unhook !== undefined;
    this.#isTracking = true;
    return () => {
      this.#isTracking = false;
      this.#wrapped = this.#adopter = undefined;
      unhook?.();
      for (const [name, original] of originals) Reflect.set(Promise, name, original);
      Reflect.set(Promise, 'resolve', resolve);
      for (const promise of this.#unwatched.splice(0)) this.#watch(promise);
    };
  }

  /** Tracks a promise, unless the runtime's hook has already reported it. */
  track(promise: Promise<unknown>): PromiseNode {
    const known = nodeOf(promise);
    if (known !== undefined) return known;
    const node = { tracker: this, edges: [] };
    (promise as WithNode)[NODE] = node;
    if (Object.getPrototypeOf(promise) === Promise.prototype)
      Object.setPrototypeOf(promise, TrackedPromise.prototype);
    if (!this.#hasHooks) this.#unwatched.push(promise);
    return node;
  }

  /** Notes that a tracked promise is about to settle, which a runtime without hooks does not report. */
  markSettled(node: PromiseNode): void {
    if (node.settledAt === undefined) settle(node, this.#settledCount++);
  }

  /** Notes that a tracked promise is that of a step or a child which the handler has just called. */
  markEffect(node: PromiseNode): void {
    node.effectAt = this.#settledCount;
  }

  /** Returns the reasons of the rejections that nothing has awaited or caught so far, each once. */
  unhandledRejections(): readonly unknown[] {
    this.#rejections = this.#rejections.filter(({ node }) => !isHandled(node));
    return [...new Set(this.#rejections.map(({ reason }) => reason))];
  }

  /** Returns whether the reader must wrap the promise. Only `TrackedPromise` calls it. */
  onConstructorRead(node: PromiseNode): boolean {
    if (this.#isTracking) this.#wrapped = node;
    return this.#isTracking;
  }

  /** Subscribes to a promise, and records that. Returns undefined between turns. Only `TrackedPromise` calls it. */
  onThen<Value>(
    node: PromiseNode,
    subscribe: () => Promise<Value>,
    onFulfilled: unknown,
  ): Promise<Value> | undefined {
    if (!this.#isTracking) return undefined;
    const derived = this.#untracked(subscribe);
    const adopter = this.#adopter;
    this.#wrapped = this.#adopter = undefined;
    if (adopter !== undefined) {
      // `for await` subscribes to its wrapper without any report.
      if (adopter.mayWrap === node) adopter.isOpaque = true;
      link(node, 'forward', adopter);
      return derived;
    }
    const to = Object.assign(this.track(derived), { hasCallback: true });
    link(node, typeof onFulfilled === 'function' ? 'code' : 'forward', to);
    if (!this.#hasHooks) {
      const onSettled = (): void => this.markSettled(to);
      void this.#untracked(() => derived.then(onSettled, onSettled));
    }
    return derived;
  }

  #onInit(promise: Promise<unknown>, parent: Promise<unknown> | undefined): void {
    if (!this.#isTracking) return;
    const wrapped = this.#wrapped;
    this.#wrapped = undefined;
    // V8 creates such a promise for an `await` of anything else, and the handler never sees it.
    if (wrapped === undefined && parent !== undefined) return;
    const node = this.track(promise);
    if (wrapped === undefined) return;
    const owner = parent && nodeOf(parent);
    // The runtime's own code has called the native `then`.
    if (owner === wrapped) link(wrapped, 'code', Object.assign(node, { hasCallback: true }));
    else if (owner !== undefined) link(node, 'code', owner);
    else node.mayWrap = wrapped;
  }

  #onJob(promise: Promise<unknown>): void {
    const node = nodeOf(promise);
    this.#wrapped = undefined;
    this.#adopter = node?.hasCallback === true ? undefined : node;
    if (node !== undefined) node.hasCallback = false;
  }

  #onSettled(promise: Promise<unknown>): void {
    const node = nodeOf(promise);
    if (node !== undefined) this.markSettled(node);
    this.#unwatched.push(promise);
  }

  /** Records a promise's rejection. The handler may await it in a later turn, so the runtime must not report it. */
  #watch(promise: Promise<unknown>): void {
    const node = nodeOf(promise);
    if (node === undefined || node.isOpaque === true) promise.catch(ignore);
    else if (!isHandled(node)) promise.catch((reason: unknown) => this.#rejections.push({ node, reason }));
  }

  #replace(name: CombinatorName, original: Combinator): Combinator {
    const combine = (receiver: unknown, entrants: Iterable<unknown>): Promise<unknown> => {
      if (!this.#isTracking) return original.call(receiver, entrants);
      let listed: readonly unknown[];
      try {
        listed = [...entrants];
      } catch (error) {
        return Promise.reject(error);
      }
      return this.#combine(name, listed, () => original.call(receiver, listed));
    };
    return function (entrants) {
      return combine(this, entrants);
    };
  }

  #combine(
    name: CombinatorName,
    entrants: readonly unknown[],
    combine: () => Promise<unknown>,
  ): Promise<unknown> {
    const result = this.#untracked(combine);
    const node = this.track(result);
    const hidden = new Set<unknown>();
    let canWin = name === 'race' || name === 'any';
    node.isUndeclaredRace = canWin;
    for (const entrant of entrants) {
      const from = entrant instanceof Promise ? nodeOf(entrant) : undefined;
      // No entrant wins a race against a settled one that is listed before it.
      if (name === 'race' && from?.settledAt !== undefined) canWin = false;
      if (from !== undefined) link(from, 'combinator', node, canWin ? this.turn : undefined);
      else if (entrant instanceof Promise && !this.#hasHooks) {
        const onSettled = (): boolean => hidden.delete(entrant);
        hidden.add(entrant);
        entrant.then(onSettled, onSettled);
      }
    }
    const onSettled = (isRejected: boolean) => (): void => {
      node.isRejected = isRejected;
      this.markSettled(node);
      if (isRejected) for (const entrant of entrants) this.#noteRejection(entrant);
      this.hasHiddenEntrant ||= hidden.size > 0;
    };
    void this.#untracked(() => result.then(onSettled(false), onSettled(true)));
    return result;
  }

  /** Finds out whether an entrant has settled with a rejection, which no hook reports. */
  #noteRejection(entrant: unknown): void {
    if (!(entrant instanceof Promise)) return;
    const node = nodeOf(entrant);
    if (node?.settledAt !== undefined)
      void this.#untracked(() => entrant.catch(() => (node.isRejected = true)));
  }

  #untracked<Result>(use: () => Result): Result {
    const wasTracking = this.#isTracking;
    this.#isTracking = false;
    try {
      return use();
    } finally {
      this.#isTracking = wasTracking;
    }
  }
}

/** Returns a `Promise.resolve` that returns a tracked promise as it is, as it does any native one. */
function keepTracked(resolve: Resolve): Resolve {
  return function (value) {
    return this === Promise && value instanceof TrackedPromise ? value : resolve.call(this, value);
  };
}

function nodeOf(promise: object): TrackedNode | undefined {
  return (promise as WithNode)[NODE];
}
