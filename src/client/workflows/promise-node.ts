/** The graph of a handler's promises, and whether anything still needs a promise's value. */

/** A promise that a handler has created or received. */
export interface PromiseNode {
  /** The promises that depend on this one. */
  edges: Edge[];
  /** Whether anything has ever subscribed to the promise. */
  isHandled: boolean;
  /** Whether the promise may have subscribers that no edge shows. */
  isOpaque?: boolean;
  /** Whether the promise's next job calls a callback of `then`. Any other job makes it adopt another promise. */
  hasCallback?: boolean;
  /** Position in the order in which the promises have settled; undefined while it is pending. */
  settledAt?: number;
  isRejected?: boolean;
}

/**
 * How a promise depends on another one's value:
 * - `code`: a callback, or an async function that awaits it, gets the value.
 * - `combinator`: it is the result of `Promise.race`, `any`, `all` or `allSettled`.
 * - `forward`: it only passes the value on, as the result of `catch` does.
 */
export interface Edge {
  readonly kind: 'code' | 'combinator' | 'forward';
  readonly to: PromiseNode;
}

/**
 * - `needed`: the handler has got the value, or will get it.
 * - `abandoned`: the value leads only to combinators that have settled without it, such as a lost race.
 * - `unused`: nothing has asked for the value yet.
 */
export type Demand = 'needed' | 'abandoned' | 'unused';

/** Returns the demand for a promise's value. It does not recurse, since a recursive handler makes a chain of any length. */
export function demandOf(root: PromiseNode): Demand {
  const demands = new Map<PromiseNode, Demand>();
  const expanded = new Set<PromiseNode>();
  const stack = [root];
  for (let node; (node = stack.at(-1)) !== undefined;) {
    if (expanded.has(node)) {
      demands.set(node, combineDemands(node, demands));
      stack.pop();
      continue;
    }
    expanded.add(node);
    dropLostEdges(node);
    for (const edge of node.edges)
      if (ownDemandOf(node, edge) === undefined && !expanded.has(edge.to)) stack.push(edge.to);
  }
  return demands.get(root) ?? 'needed';
}

function combineDemands(node: PromiseNode, demands: ReadonlyMap<PromiseNode, Demand>): Demand {
  const each = node.edges.map((edge) => {
    // Only a promise in a cycle has no demand yet.
    const demand = ownDemandOf(node, edge) ?? demands.get(edge.to) ?? 'needed';
    // A callback runs, and a race is decided, even if nothing uses its result.
    return demand === 'unused' && edge.kind !== 'forward' ? 'needed' : demand;
  });
  if (each.includes('needed')) return 'needed';
  if (each.includes('abandoned')) return 'abandoned';
  return node.isOpaque === true ? 'needed' : 'unused';
}

/** Returns the demand along an edge; undefined if that of the edge's target decides. */
function ownDemandOf({ settledAt }: PromiseNode, { kind, to }: Edge): Demand | undefined {
  if (kind === 'code' && settledAt !== undefined) return 'needed';
  if (kind !== 'combinator' || to.settledAt === undefined) return undefined;
  return to.isRejected === true || to.settledAt < (settledAt ?? Infinity) ? 'abandoned' : undefined;
}

/** Keeps one edge of the races that a promise has lost, since a loop may add one in each iteration. */
function dropLostEdges(node: PromiseNode): void {
  const isLost = (edge: Edge): boolean => ownDemandOf(node, edge) === 'abandoned';
  const first = node.edges.find(isLost);
  if (first !== undefined) node.edges = node.edges.filter((edge) => edge === first || !isLost(edge));
}
