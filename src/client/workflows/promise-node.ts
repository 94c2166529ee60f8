/**
 * The graph of a handler's promises, and whether anything still needs a promise's value. Each edge keeps its demand until
 * something downstream changes, so the work of a turn does not grow with the number of earlier turns.
 */

/** A promise that a handler has created or received. */
export interface PromiseNode {
  /** The promises that depend on this one. */
  readonly edges: Edge[];
  /** Whether the promise has a subscriber that no edge shows. */
  isOpaque?: boolean;
  /** Whether the promise's next job calls a callback of `then`. Any other job makes it adopt another promise. */
  hasCallback?: boolean;
  /** The promise whose `constructor` was read just before this one was created. */
  mayWrap?: PromiseNode;
  /** Position in the order in which the promises have settled; undefined while it is pending. */
  settledAt?: number;
  /** When the latest step or child whose outcome has reached the promise was called, on the scale of `settledAt`. */
  effectAt?: number;
  /** Known only for a combinator's result, and for the entrants of one that is rejected. */
  isRejected?: boolean;
  /** Whether the promise is the result of `Promise.race` or `any`, and not of `run.race`. */
  isUndeclaredRace?: boolean;
  /** Exists once the demand for this promise, or for one that it depends on, has been computed. */
  tally?: Tally;
  /** Called when the computed demand for the promise may have changed. */
  onChange?: () => void;
}

/**
 * How a promise depends on another one's value:
 * - `code`: a callback, or an async function that awaits it, gets the value.
 * - `combinator`: it is the result of `Promise.race`, `any`, `all` or `allSettled`.
 * - `forward`: it only passes the value on, as the result of `catch` does.
 */
export interface Edge {
  readonly kind: 'code' | 'combinator' | 'forward';
  readonly from: PromiseNode;
  readonly to: PromiseNode;
  /** The turn in which `from` has entered a race that it could win. */
  readonly racedIn: number | undefined;
  /** Undefined until it is computed, and again once it is outdated. */
  demand: Demand | undefined;
}

/**
 * - `needed`: the handler has got the value, or will get it.
 * - `abandoned`: the value leads only to combinators that have settled without it, such as a lost race.
 * - `unused`: nothing has asked for the value yet.
 */
export type Demand = 'needed' | 'abandoned' | 'unused';

/** The number of a promise's edges with each demand. */
interface Tally extends Record<Demand, number> {
  /** The promise's edges that have no demand. */
  readonly outdated: Edge[];
  /** The edges to the promise whose demand a change of the promise makes outdated. */
  readonly incoming: Edge[];
  /** The latest turn that has begun a race which the value has lost, directly or through other promises. */
  lostRaceOf: number;
  /** Set once the value leads to an undeclared race, directly or through other promises. */
  isRaced?: true;
  /** Set once it leads there through the handler's code. */
  isRacedBehindCode?: true;
}

/** Records that a promise depends on another one. */
export function link(from: PromiseNode, kind: Edge['kind'], to: PromiseNode, racedIn?: number): void {
  const edge = { kind, from, to, racedIn, demand: undefined };
  from.edges.push(edge);
  if (from.settledAt !== undefined) passEffect(edge);
  from.tally?.outdated.push(edge);
  invalidate(from);
}

/** Records that a promise has settled. */
export function settle(node: PromiseNode, settledAt: number): void {
  node.settledAt = settledAt;
  for (const edge of node.edges) passEffect(edge);
  if (node.tally === undefined) return;
  for (const edge of node.edges) forgetDemand(edge);
  invalidate(node);
}

function passEffect({ from, to }: Edge): void {
  if (from.effectAt !== undefined && to.settledAt === undefined)
    to.effectAt = Math.max(from.effectAt, to.effectAt ?? 0);
}

/** Discards every computed demand that depends on a promise. */
function invalidate(changed: PromiseNode): void {
  if (changed.tally === undefined) return;
  const stack = [changed];
  for (let node; (node = stack.pop()) !== undefined;) {
    node.onChange?.();
    for (const edge of tallyOf(node).incoming.splice(0)) if (forgetDemand(edge)) stack.push(edge.from);
  }
}

/** Whether anything has ever subscribed to a promise. */
export function isHandled({ edges, isOpaque }: PromiseNode): boolean {
  return edges.length > 0 || isOpaque === true;
}

/** Returns the demand for a promise's value. It does not recurse, since a recursive handler makes a chain of any length. */
export function demandOf(root: PromiseNode): Demand {
  const path = [root];
  const onPath = new Set(path);
  for (let node; (node = path.at(-1)) !== undefined;) {
    const tally = tallyOf(node);
    const edge = tally.outdated.at(-1);
    if (edge === undefined) {
      onPath.delete(node);
      path.pop();
      continue;
    }
    // Promises in a cycle never settle, and count as needed.
    const own = ownDemandOf(edge) ?? (onPath.has(edge.to) ? 'needed' : undefined);
    const target = tallyOf(edge.to);
    if (own === undefined && target.outdated.length > 0) {
      onPath.add(edge.to);
      path.push(edge.to);
      continue;
    }
    const demand = own ?? talliedDemandOf(edge.to);
    // A callback runs, and a race is decided, even if nothing uses its result.
    edge.demand = demand === 'unused' && edge.kind !== 'forward' ? 'needed' : demand;
    tally[edge.demand]++;
    tally.outdated.pop();
    if (own !== 'abandoned') target.incoming.push(edge);
    const lostRaceOf = own === 'abandoned' ? edge.racedIn : own === undefined ? target.lostRaceOf : undefined;
    tally.lostRaceOf = Math.max(tally.lostRaceOf, lostRaceOf ?? -1);
    const leadsToRace = own === undefined && target.isRaced === true;
    if (leadsToRace || (edge.kind === 'combinator' && edge.to.isUndeclaredRace === true))
      tally.isRaced = true;
    if (leadsToRace && (edge.kind === 'code' || target.isRacedBehindCode === true))
      tally.isRacedBehindCode = true;
  }
  return talliedDemandOf(root);
}

/** Whether a promise's value has lost a race that the given turn, which is the latest, has begun. */
export function hasLostRaceOf(node: PromiseNode, turn: number): boolean {
  demandOf(node);
  return tallyOf(node).lostRaceOf === turn;
}

function talliedDemandOf(node: PromiseNode): Demand {
  const { needed, abandoned } = tallyOf(node);
  if (needed > 0) return 'needed';
  if (abandoned > 0) return 'abandoned';
  return node.isOpaque === true ? 'needed' : 'unused';
}

/** Returns the demand along an edge; undefined if that of the edge's target decides. */
function ownDemandOf({ kind, from, to }: Edge): Demand | undefined {
  // Code that has got a value uses it, unless it has returned without awaiting a later step or child.
  if (kind === 'code' && from.settledAt !== undefined)
    return to.settledAt !== undefined && (to.effectAt ?? 0) <= from.settledAt ? undefined : 'needed';
  if (kind !== 'combinator' || to.settledAt === undefined) return undefined;
  // The handler gets the failure that a value has caused, but no other value of a failed `Promise.all`.
  const isDiscarded = to.isRejected === true && from.isRejected !== true;
  return isDiscarded || to.settledAt < (from.settledAt ?? Infinity) ? 'abandoned' : undefined;
}

/** Returns whether the edge had a demand. */
function forgetDemand(edge: Edge): boolean {
  if (edge.demand === undefined) return false;
  const tally = tallyOf(edge.from);
  tally[edge.demand]--;
  tally.outdated.push(edge);
  edge.demand = undefined;
  return true;
}

function tallyOf(node: PromiseNode): Tally {
  node.tally ??= {
    needed: 0,
    abandoned: 0,
    unused: 0,
    outdated: [...node.edges],
    incoming: [],
    lostRaceOf: -1,
  };
  return node.tally;
}
