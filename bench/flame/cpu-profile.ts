/** Analyses a V8 CPU profile by function, file and directory. */

import type { Profiler } from 'node:inspector';

/** A function on the stack, with the functions that it called. Times are in microseconds. */
export interface Frame {
  readonly name: string;
  /**
   * Source location, such as `src/core/raft/raft.ts:12`, `npm ws` or `node:net`; for V8's internal work, the same as
   * the name.
   */
  readonly location: string;
  readonly directory: string;
  /** Time spent in the function and its callees. */
  readonly totalUs: number;
  /** Time in the function itself. */
  readonly selfUs: number;
  /** The callees, sorted by descending time. */
  readonly children: readonly Frame[];
}

export interface Weight {
  readonly name: string;
  readonly selfUs: number;
  /** Time on the stack, counted once even if the name is on the stack several times. */
  readonly totalUs: number;
}

const IDLE = '(idle)';
const CLONE_URL = new URL('../../', import.meta.url).href;
const ROOT = '(root)';
const V8_ITSELF: ReadonlySet<string> = new Set(['(garbage collector)', '(program)']);

/** Builds the call tree from a profile, excluding the thread's idle time. */
export function busyTree(profile: Profiler.Profile): Frame {
  const selfUs = selfTimes(profile);
  const nodes = new Map(profile.nodes.map((node) => [node.id, node]));
  const [root] = profile.nodes;
  if (root === undefined) throw new TypeError('a profile has a root');
  return frameOf([root], nodes, selfUs);
}

/** Returns the duration of a profile, in microseconds. */
export function durationUs(profile: Profiler.Profile): number {
  return profile.endTime - profile.startTime;
}

/**
 * Sums the times by the name that `nameOf` returns: that of the function, file or directory. The result is sorted by
 * descending self time.
 */
export function weigh(tree: Frame, nameOf: (frame: Frame) => string): readonly Weight[] {
  const selfTimesUs = new Map<string, number>();
  const total = new Map<string, number>();
  const visit = (frame: Frame, ancestors: ReadonlySet<string>): void => {
    const name = nameOf(frame);
    selfTimesUs.set(name, (selfTimesUs.get(name) ?? 0) + frame.selfUs);
    // A recursive function is on the stack more than once, but its time counts only once.
    if (!ancestors.has(name)) total.set(name, (total.get(name) ?? 0) + frame.totalUs);
    const below = ancestors.has(name) ? ancestors : new Set([...ancestors, name]);
    for (const child of frame.children) visit(child, below);
  };
  for (const child of tree.children) visit(child, new Set());
  return [...selfTimesUs]
    .map(([name, selfUs]) => ({ name, selfUs, totalUs: total.get(name) ?? 0 }))
    .toSorted((one, other) => other.selfUs - one.selfUs);
}

function selfTimes({ samples = [], timeDeltas = [] }: Profiler.Profile): ReadonlyMap<number, number> {
  const times = new Map<number, number>();
  for (const [at, id] of samples.entries()) times.set(id, (times.get(id) ?? 0) + (timeDeltas[at] ?? 0));
  return times;
}

/** Merges nodes of the same function, because V8 can list it more than once under the same caller. */
function frameOf(
  same: readonly Profiler.ProfileNode[],
  nodes: ReadonlyMap<number, Profiler.ProfileNode>,
  selfTimes: ReadonlyMap<number, number>,
): Frame {
  const groups = new Map<string, Profiler.ProfileNode[]>();
  for (const id of same.flatMap(({ children = [] }) => children)) {
    const node = nodes.get(id);
    if (node === undefined || node.callFrame.functionName === IDLE) continue;
    const { functionName, url, lineNumber } = node.callFrame;
    const key = `${functionName} ${url}:${lineNumber}`;
    groups.set(key, [...(groups.get(key) ?? []), node]);
  }
  const children = [...groups.values()]
    .map((group) => frameOf(group, nodes, selfTimes))
    .filter(({ totalUs }) => totalUs > 0)
    .toSorted((one, other) => other.totalUs - one.totalUs);
  const selfUs = sum(same.map(({ id }) => selfTimes.get(id) ?? 0));
  const totalUs = selfUs + sum(children.map((child) => child.totalUs));
  const frame = same[0]?.callFrame;
  const name = frame?.functionName === '' ? '(anonymous)' : (frame?.functionName ?? ROOT);
  return { ...sourceLocationOf(name, frame?.url ?? '', frame?.lineNumber ?? 0), totalUs, selfUs, children };
}

/** Returns the source location of a function. `line` is zero-based. */
export function sourceLocationOf(
  name: string,
  url: string,
  line: number,
): Pick<Frame, 'name' | 'location' | 'directory'> {
  if (url === '') return { name, location: name, directory: V8_ITSELF.has(name) ? name : 'native' };
  if (url.startsWith('node:')) return { name, location: url, directory: 'node' };
  const library = /\/node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(url)?.[1];
  if (library !== undefined) return { name, location: `npm ${library}`, directory: `npm ${library}` };
  if (!url.startsWith(CLONE_URL)) return { name, location: url, directory: 'elsewhere' };
  const file = url.slice(CLONE_URL.length);
  const [directory = file] = /^(?:src\/(?:core\/|lib\/)?)?[^/]+/.exec(file) ?? [];
  return { name, location: `${file}:${line + 1}`, directory };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
