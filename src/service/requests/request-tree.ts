import type { HandledRequest, RequestPart } from '../handled-request.ts';

/** One row of the tree: a process that handled the request, or a call that it made. */
export interface TreeRow {
  /** Tree-drawing prefix that connects the row to its parent, such as `│  └─ `. */
  readonly branch: string;
  readonly name: string;
  /** Response status, `ok`, or the reason why there was no response. */
  readonly outcome: string;
  /** Start time of this row, in ms after the start of the root request. */
  readonly startMs: number;
  readonly tookMs: number;
}

/** A call, and what the called process did for it. */
interface Branch {
  readonly part: RequestPart;
  /** The called process's record of the request. Undefined if the record was evicted or the process did not respond. */
  readonly request: HandledRequest | undefined;
}

const HEX_START = /^[\da-f]{8}(?=-)/;

/**
 * Combines the records of several processes for one request into a tree. Because of clock skew between hosts, a called
 * process's work is shifted to fit within the time of its call.
 */
export function requestTree(requests: readonly HandledRequest[]): readonly TreeRow[] {
  const calls = new Set(requests.flatMap(({ parts }) => parts.flatMap(({ span }) => span ?? [])));
  const roots = requests
    .filter(({ parent }) => parent === undefined || !calls.has(parent))
    .toSorted((one, other) => one.startMs - other.startMs);
  const firstMs = roots[0]?.startMs ?? 0;
  return roots.flatMap((root) => {
    const startMs = root.startMs - firstMs;
    const name = `${nameOf(root.service, root.instance)} ${root.method} ${root.path}`;
    const row = { branch: '', name, outcome: String(root.status), startMs, tookMs: root.tookMs };
    return [row, ...rowsBelow(root, requests, startMs, '')];
  });
}

function rowsBelow(
  request: HandledRequest,
  all: readonly HandledRequest[],
  startMs: number,
  indent: string,
): readonly TreeRow[] {
  const branches = request.parts.map((part): Branch => ({
    part,
    request: all.find((each) => isFor(each, part)),
  }));
  return branches.flatMap(({ part, request: called }, at) => {
    const isLast = at === branches.length - 1;
    const partMs = startMs + part.startMs;
    const names = {
      call: nameOf(part.name, part.instance ?? ''),
      store: `store: ${part.name}`,
      wait: part.name,
    };
    const { [part.kind]: name } = names;
    const row: TreeRow = {
      branch: `${indent}${isLast ? '└─ ' : '├─ '}`,
      name: called === undefined ? name : `${name} ${called.method} ${called.path}`,
      outcome: part.outcome,
      startMs: partMs,
      tookMs: part.tookMs,
    };
    if (called === undefined) return [row];
    const laterMs = called.startMs - (request.startMs + part.startMs);
    const calledMs = partMs + Math.max(0, Math.min(laterMs, part.tookMs - called.tookMs));
    return [row, ...rowsBelow(called, all, calledMs, `${indent}${isLast ? '   ' : '│  '}`)];
  });
}

function isFor({ parent }: HandledRequest, { span }: RequestPart): boolean {
  return span !== undefined && parent === span;
}

/** Shortens a random instance id to its prefix, which is enough to distinguish it. */
function nameOf(service: string, instance: string): string {
  const [short = instance] = HEX_START.exec(instance) ?? [];
  return short === '' ? service : `${service}/${short}`;
}

/** Draws a timeline bar for a row, scaling the total duration to the available columns. */
export function barOf({ startMs, tookMs }: TreeRow, wholeMs: number, columns: number): string {
  const from = Math.min(columns - 1, Math.floor((startMs / wholeMs) * columns));
  const length = Math.max(1, Math.min(columns - from, Math.round((tookMs / wholeMs) * columns)));
  return ' '.repeat(from) + '█'.repeat(length);
}
