import { present } from '../../../lib/base/assert.ts';
import type { History, HistoryOperation, RegisterValue } from './history.ts';

export interface LinearizabilityOptions {
  /** Maximum number of search steps per key before the search gives up, 5,000,000 by default. */
  readonly stepsMax?: number;
}

export interface LinearizabilityViolation {
  readonly key: string;
  /** The operations on the key, sorted by call time. No ordering of them explains their results. */
  readonly operations: History;
  /** Length of the longest sequence of operations that could be linearized. */
  readonly explained: number;
}

export interface LinearizabilityResult {
  /** True if no key has a violation. Keys on which the search gave up (`undecided`) are ignored. */
  readonly ok: boolean;
  readonly violations: readonly LinearizabilityViolation[];
  /** Keys on which the search gave up. */
  readonly undecided: readonly string[];
  readonly operations: number;
}

const STEPS_MAX = 5_000_000;

/**
 * Checks linearizability: whether some order of the operations, each taking effect between its call and its return,
 * explains all their results.
 *
 * Use `checkLogOrder` instead if replies contain a log index. The search time grows exponentially with the number
 * of overlapping calls, so use only a few clients per key.
 *
 * Each key is checked separately, since a store is linearizable if each of its keys is. The algorithm is that of Wing
 * and Gong, with Lowe's memoization of visited configurations.
 */
export function checkLinearizable(
  history: History,
  options: LinearizabilityOptions = {},
): LinearizabilityResult {
  const violations: LinearizabilityViolation[] = [];
  const undecided: string[] = [];
  for (const [key, all] of Map.groupBy(history, (operation) => operation.key)) {
    const operations = relevant(all);
    const result = new Search(operations, options.stepsMax ?? STEPS_MAX).run();
    if (result.kind === 'illegal') violations.push({ key, operations, explained: result.explained });
    if (result.kind === 'undecided') undecided.push(key);
  }
  return { ok: violations.length === 0, violations, undecided, operations: history.length };
}

/** Removes operations that had no visible effect, since they would only lengthen the search. */
function relevant(operations: readonly HistoryOperation[]): HistoryOperation[] {
  const onlyPutsAndGets = operations.every((each) => each.op === 'put' || each.op === 'get');
  const seen = new Set<unknown>();
  for (const each of operations) if (each.op === 'get' && each.outcome === 'ok') seen.add(each.output);
  return operations
    .filter((each) => {
      if (each.outcome === 'fail') return false;
      if (each.outcome === 'ok') return true;
      if (each.op === 'get') return false;
      return !onlyPutsAndGets || seen.has(each.value);
    })
    .sort((a, b) => a.callNs - b.callNs);
}

type ModelStep = { readonly legal: false } | { readonly legal: true; readonly state: RegisterValue };

const ILLEGAL: ModelStep = { legal: false };

/** Applies the operation to the register. It is illegal if its output contradicts the register's state. */
function apply(state: RegisterValue, operation: HistoryOperation): ModelStep {
  const isAcknowledged = operation.outcome === 'ok';
  switch (operation.op) {
    case 'get':
      return operation.output === state ? { legal: true, state } : ILLEGAL;
    case 'put':
      return { legal: true, state: operation.value };
    case 'delete': {
      if (!isAcknowledged || operation.output === undefined) return { legal: true, state: undefined };
      return operation.output === (state !== undefined) ? { legal: true, state: undefined } : ILLEGAL;
    }
    case 'cas': {
      const swapped = state === operation.expect;
      if (isAcknowledged && operation.output !== swapped) return ILLEGAL;
      return { legal: true, state: swapped ? operation.value : state };
    }
  }
}

type SearchResult =
  | { readonly kind: 'legal' | 'undecided' }
  | { readonly kind: 'illegal'; readonly explained: number };

/**
 * A call or return event in a linked list. The search unlinks the events of an operation when it linearizes that
 * operation, and relinks them when it backtracks.
 */
interface Point {
  readonly operation: number;
  /** Return of this call. Undefined for a return, and for a call of unknown outcome. */
  readonly matching: Point | undefined;
  readonly isCall: boolean;
  previous: Point | undefined;
  next: Point | undefined;
}

interface Chosen {
  readonly point: Point;
  readonly state: RegisterValue;
}

class Search {
  readonly #operations: readonly HistoryOperation[];
  readonly #stepsMax: number;
  readonly #head: Point;
  readonly #linearized: Uint32Array;
  readonly #visited = new Map<number, { readonly bits: Uint32Array; readonly state: RegisterValue }[]>();
  #hash = 0;
  /** Number of returned operations that are not linearized yet. */
  #left: number;

  constructor(operations: readonly HistoryOperation[], stepsMax: number) {
    this.#operations = operations;
    this.#stepsMax = stepsMax;
    this.#head = pointsOf(operations);
    this.#linearized = new Uint32Array((operations.length >>> 5) + 1);
    this.#left = operations.filter((each) => each.outcome === 'ok').length;
  }

  run(): SearchResult {
    const chosen: Chosen[] = [];
    let state: RegisterValue = undefined;
    let explained = 0;
    let steps = 0;
    let point = this.#head.next;
    while (this.#left > 0) {
      if (++steps > this.#stepsMax) return { kind: 'undecided' };
      if (point?.isCall === true) {
        const step = apply(state, this.#at(point.operation));
        if (step.legal && this.#choose(point, step.state)) {
          chosen.push({ point, state });
          explained = Math.max(explained, chosen.length);
          state = step.state;
          point = this.#head.next;
        } else {
          point = point.next;
        }
        continue;
      }
      // No remaining operation can be linearized before this return, so backtrack.
      const last = chosen.pop();
      if (last === undefined) return { kind: 'illegal', explained };
      this.#undo(last.point);
      state = last.state;
      point = last.point.next;
    }
    return { kind: 'legal' };
  }

  #at(operation: number): HistoryOperation {
    return present(this.#operations[operation], 'a point belongs to an operation');
  }

  /**
   * Appends the operation to the linearization. Returns false if the search has already tried the resulting
   * combination of linearized operations and register value.
   */
  #choose(point: Point, state: RegisterValue): boolean {
    this.#flip(point.operation);
    if (!this.#remember(state)) {
      this.#flip(point.operation);
      return false;
    }
    if (point.matching !== undefined) this.#left--;
    unlink(point);
    if (point.matching !== undefined) unlink(point.matching);
    return true;
  }

  #undo(point: Point): void {
    if (point.matching !== undefined) relink(point.matching);
    relink(point);
    if (point.matching !== undefined) this.#left++;
    this.#flip(point.operation);
  }

  #flip(operation: number): void {
    const word = operation >>> 5;
    this.#linearized[word] = (this.#linearized[word] ?? 0) ^ (1 << (operation & 31));
    this.#hash ^= scramble(operation + 1);
  }

  #remember(state: RegisterValue): boolean {
    const same = this.#visited.getOrInsertComputed(this.#hash, () => []);
    const bits = this.#linearized;
    for (const each of same) {
      if (each.state === state && each.bits.every((word, at) => word === bits[at])) return false;
    }
    same.push({ bits: bits.slice(), state });
    return true;
  }
}

function scramble(value: number): number {
  let hash = Math.imul(value, 0x9e3779b1);
  hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

function pointsOf(operations: readonly HistoryOperation[]): Point {
  const timed: { readonly point: Point; readonly at: number }[] = [];
  for (const [operation, each] of operations.entries()) {
    const links = { previous: undefined, next: undefined };
    const end: Point | undefined =
      each.outcome === 'ok' ? { operation, matching: undefined, isCall: false, ...links } : undefined;
    timed.push({ point: { operation, matching: end, isCall: true, ...links }, at: each.callNs });
    if (end !== undefined) timed.push({ point: end, at: each.returnNs });
  }
  // At equal times, calls come before returns: the clock cannot order them, so the operations may overlap.
  timed.sort((a, b) => a.at - b.at || Number(b.point.isCall) - Number(a.point.isCall));
  const head: Point = {
    operation: -1,
    matching: undefined,
    isCall: false,
    previous: undefined,
    next: undefined,
  };
  let last = head;
  for (const { point } of timed) {
    last.next = point;
    point.previous = last;
    last = point;
  }
  return head;
}

function unlink(point: Point): void {
  if (point.previous !== undefined) point.previous.next = point.next;
  if (point.next !== undefined) point.next.previous = point.previous;
}

function relink(point: Point): void {
  if (point.previous !== undefined) point.previous.next = point;
  if (point.next !== undefined) point.next.previous = point;
}
