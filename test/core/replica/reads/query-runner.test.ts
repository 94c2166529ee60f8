/** The budgets, the time limit and the cost attribution of queries, whose work and size each test declares. */

import { expect, onTestFinished, test, vi } from 'vitest';
import { MACHINES } from '../../../../src/core/machine/root/versions/machines-requests.ts';
import { RANGE_BYTES_MAX } from '../../../../src/core/machine/store/keys/kv-limits.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { QueryPrefetcher } from '../../../../src/core/replica/reads/query-prefetcher.ts';
import { QueryRunner } from '../../../../src/core/replica/reads/query-runner.ts';
import type { Untyped } from '../../../support/untyped.ts';

const KIB = 1_024;
const WORK_PER_TURN = 40;
const SLICE = WORK_PER_TURN / 4;
const LIMIT_MS = 10;

/** A query's body. Its key names it. */
interface Script {
  readonly key: string;
  readonly machine?: 'custom';
  readonly bytes?: number;
  /** The work of a query that takes a single step. */
  readonly reads?: number;
  /** The work of a query in steps. */
  readonly steps?: number;
  readonly stepMs?: number;
  /** How each of its attempts is interrupted. */
  readonly overruns?: ('starved' | 'busy')[];
}

class Interruption extends Error {}

const attempt = (work: () => void): object | undefined => {
  try {
    work();
    return undefined;
  } catch (error) {
    if (!(error instanceof Interruption)) throw error;
    return { wasStarved: error.message === 'starved' };
  }
};

/** A `QueryRunner` whose state machines follow the scripts. */
class ScriptedQueries {
  readonly raft = { isStateLost: false };
  /** What the cost meter and the watchdog were told. */
  readonly log: string[] = [];
  readonly runner: QueryRunner;
  /** Number of queries that hold a view of the state. */
  open = 0;
  nowMs = 0;
  readonly tree = Object.defineProperty(new RecordTree(), 'readWork', { value: 0, writable: true });
  readonly #root: Untyped;

  constructor({ isTimed = false } = {}) {
    const limits = {
      queryWorkPerTurn: WORK_PER_TURN,
      queriesOpenMax: 2,
      queryTicksMax: 2,
      queryHeldBytesMax: 9,
    };
    const costs = {
      nowMs: () => this.nowMs,
      note: (caller: string, _: unknown, work: number) => this.log.push(`${caller} ${work}`),
      divide: (ms: number) => this.log.push(`${ms} ms`),
      worked: ({ caller }: Untyped, sinceMs: number) => this.log.push(`${caller} ${this.nowMs - sinceMs} ms`),
    };
    const config = { ...limits, pendingQueriesMax: 100, blockingReadsMax: 0 };
    this.runner = new QueryRunner({ config, raft: this.raft, costs } as Untyped, () => {
      this.nowMs += 2;
      return { outcomes: [] };
    });
    this.#root = {
      builtIn: new Map(),
      ownMachines: ['custom'],
      timed: isTimed ? { limit: this.#timeLimit() } : undefined,
      shortQuery: (_: unknown, __: string, script: Script) => this.#runShort(script),
      openQuery: (_: unknown, __: string, script: Script) => this.#open(script),
    };
  }

  /** Runs one turn. Returns the key of each query that has a response, and the code of an error. */
  turn(...scripts: readonly Script[]): string {
    return this.replies(scripts)
      .map(({ caller, code = '' }: Untyped) => `${caller} ${code}`.trim())
      .join(', ');
  }

  replies(scripts: readonly Untyped[]): readonly Untyped[] {
    const due = scripts.map((body) => ({
      query: { caller: body.key, machine: body.machine ?? 'kv', body, by: 'internal' },
    }));
    const all: Untyped = [...this.runner.takeDeferred(), ...due];
    return this.runner.runTurn(all, this.#root, this.tree, 1, { monotonicMs: 0, wallMs: 0 });
  }

  /** Runs turns until all queries are complete. */
  turns(...scripts: readonly Script[]): readonly string[] {
    const turns = [this.turn(...scripts)];
    while (this.runner.hasMore) turns.push(this.turn());
    expect([this.open, this.runner.size]).toEqual([0, 0]);
    return turns;
  }

  #runShort({ key, steps, reads = 0, bytes = Number(key) || 0, overruns }: Script): object | undefined {
    if (steps !== undefined) return undefined;
    if (overruns?.[0] !== undefined) throw new Interruption(overruns.shift());
    this.nowMs++;
    (this.tree as Untyped).readWork += reads;
    return { kind: 'answered', result: {}, bytes };
  }

  #open({ steps = 0, bytes = 0, stepMs = 0, overruns }: Script): object {
    this.open++;
    const query = {
      work: 0,
      heldBytes: 9,
      close: () => this.open--,
      advance: (work: number) => {
        if (overruns?.[0] !== undefined) throw new Interruption(overruns.shift());
        this.nowMs += stepMs;
        query.work = Math.min(steps, query.work + work);
        return query.work < steps ? undefined : { kind: 'answered', result: {}, bytes };
      },
    };
    return query;
  }

  /** Like `TimeLimit`, but a script decides when a query is interrupted. */
  #timeLimit(): object {
    let sinceMs = 0;
    const isLate = (): boolean => this.nowMs - sinceMs >= LIMIT_MS;
    return {
      limitMs: LIMIT_MS,
      get isLate() {
        return isLate();
      },
      nowMs: () => this.nowMs,
      limitFor: (_: string, { key }: Script) => (key === 'probation' ? 1 : LIMIT_MS),
      refuse: ({ wasStarved }: Untyped) => ({ code: wasStarved ? 'TOO_BUSY' : 'MACHINE_FAILED' }),
      run: (limitMs: number, work: () => void) => {
        this.log.push(`watchdog ${limitMs}`);
        sinceMs = this.nowMs;
        return attempt(work);
      },
      runEach: (items: readonly unknown[], { run }: Untyped) => {
        for (const [at, item] of items.entries()) {
          const overrun = attempt(() => run(item));
          if (overrun !== undefined) return { at, overrun };
        }
        return undefined;
      },
    };
  }
}

const custom = (key: string, script: Partial<Script> = {}): Script => ({ key, machine: 'custom', ...script });
const dryRun = (key: string): Untyped => ({ key, machine: MACHINES, kind: 'dry-run', commands: [] });

test.for([
  [WORK_PER_TURN * KIB - 1, 'a, b, c'],
  [WORK_PER_TURN * KIB, 'a, c, b'],
] as const)('after a result of %i bytes, queries are served in the order %s', ([bytes, order]) => {
  const queries = new ScriptedQueries();
  for (let turns = 0; turns < 2; turns++)
    expect(queries.turn({ key: 'a', bytes }, { key: 'b', bytes: KIB }, { key: 'c', bytes: KIB - 1 })).toBe(
      order,
    );
});

test.for([
  [31, 'full, b, c, b'],
  [32, 'full, c, b, b'],
] as const)(
  'a postponed result of %i KiB gives the order %s, since only a costly one postpones its key',
  ([kib, order]) => {
    const queries = new ScriptedQueries();
    const full = { key: 'full', bytes: WORK_PER_TURN * KIB };
    expect(queries.turn(full, { key: 'b', bytes: kib * KIB }, { key: 'b' }, { key: 'c' })).toBe(order);
    expect(queries.turn({ key: 'b' }, { key: 'c' })).toBe('b, c');
  },
);

test.for([
  [31, 12],
  [32, 10],
] as const)('of twelve queries that read %i records each, %i precede a later cheap one', ([reads, count]) => {
  const queries = new ScriptedQueries();
  const costly = Array.from({ length: 12 }, () => ({ key: 'costly', reads }));
  for (let turns = 0; turns < 2; turns++)
    expect(
      queries
        .turn(...costly, { key: 'cheap' })
        .split(', ')
        .indexOf('cheap'),
    ).toBe(count);
});

const rows = (...sizes: readonly number[]): number =>
  new ScriptedQueries().replies([{ key: 'batch', kind: 'gets', keys: sizes.map(String) }])[0].result.length;

test('a reply to a batch of gets has at most the size of a page', () => {
  expect([rows(1, RANGE_BYTES_MAX - 1), rows(2, RANGE_BYTES_MAX - 1)]).toEqual([2, 1]);
});

test('long queries take turns in slices, and only a few are open at a time', () => {
  const queries = new ScriptedQueries();
  const long = Array.from('abcde', (key) => ({ key, steps: 4 * SLICE }));
  expect([queries.turn(...long), queries.open, queries.runner.size]).toEqual(['', 2, 5]);
  expect(queries.turns()).toEqual(['a, b', '', 'c, d', 'e']);
});

test.for(['a snapshot', 'their time limit'])('open queries release their views after %s', (cause) => {
  const queries = new ScriptedQueries();
  const { runner } = queries;
  queries.turn(...Array.from('abcde', (key) => ({ key, steps: 1_000 })));
  expect(runner.tick(0)).toEqual([]);
  if (cause === 'a snapshot') runner.stateReplaced();
  else expect(runner.tick(0)).toMatchObject(Array.from('edcab', () => ({ code: 'TOO_BUSY' })));
  expect([queries.open, runner.size]).toEqual([0, cause === 'a snapshot' ? 5 : 0]);
});

test('a turn serves one dry run, and a node without state serves neither those nor long queries', () => {
  const queries = new ScriptedQueries();
  expect(queries.turns(dryRun('a'), dryRun('b'), { key: 'c' }, dryRun('d'))).toEqual(['a, c', 'b', 'd']);
  queries.tree.savepoint();
  expect(queries.turn(dryRun('during a command'))).toBe('during a command TOO_BUSY');
  queries.tree.rollback();
  queries.raft.isStateLost = true;
  expect(queries.turn(dryRun('e'), { key: 'long', steps: 1 })).toBe('e TOO_BUSY');
  queries.raft.isStateLost = false;
  expect(queries.turn()).toBe('long');
});

test('each query is charged for its own work', () => {
  const queries = new ScriptedQueries();
  queries.nowMs = 100;
  const batch: Untyped = { key: 'batch', kind: 'gets', keys: ['a', 'b', 'c'] };
  queries.turn({ key: 'get', reads: 4 }, batch, dryRun('dry'), custom('own'), {
    key: 'long',
    steps: 1,
    stepMs: 7,
  });
  queries.turn();
  expect(queries.log).toEqual(['get 5', 'batch 3', 'dry 2001', 'long 1', '6 ms', 'own 1 ms', 'long 7 ms']);
  queries.turn({ key: 'alone' });
  expect(queries.log.slice(-2)).toEqual(['alone 1', '1 ms']);
});

test.for([false, true])('custom queries share the budget of their turn (time limit: %s)', (isTimed) => {
  const queries = new ScriptedQueries({ isTimed });
  const large = Array.from('abc', (key) => custom(key, { bytes: WORK_PER_TURN * KIB }));
  expect(queries.turns(custom('long', { steps: 1 }), ...large)).toEqual(['a, long, b', 'c']);
});

test('a custom query that overruns fails alone, and the later ones are still served', () => {
  const queries = new ScriptedQueries({ isTimed: true });
  const scripts = [custom('a'), custom('b', { overruns: ['busy'] }), custom('c'), custom('d')];
  expect(queries.turns(...scripts)).toEqual(['a, b MACHINE_FAILED, c, d']);
});

test.for<readonly [NonNullable<Script['overruns']>, readonly string[]]>([
  [['busy'], ['a MACHINE_FAILED', 'b']],
  [['starved'], ['', 'b, a']],
  [
    ['starved', 'starved'],
    ['', 'b, a TOO_BUSY'],
  ],
])('after the overruns %j, the turns of a long query end with %j', ([overruns, turns]) => {
  const scripts = [custom('a', { steps: 1, overruns: [...overruns] }), custom('b', { steps: 1 })];
  expect(new ScriptedQueries({ isTimed: true }).turns(...scripts)).toEqual(turns);
});

test.for([
  [11, 'a'],
  [12, 'a MACHINE_FAILED'],
] as const)('a custom query of %i slices, each as long as the time limit, ends with %s', ([slices, end]) => {
  const script = custom('a', { steps: slices * SLICE, stepMs: LIMIT_MS });
  expect(new ScriptedQueries({ isTimed: true }).turns(script).at(-1)).toBe(end);
});

test('consecutive slices share a run of the watchdog, unless it is late or their limits differ', () => {
  const queries = new ScriptedQueries({ isTimed: true });
  const [a, b, c, probation] = ['a', 'b', 'c', 'probation'].map((key) =>
    custom(key, { steps: 1, stepMs: 5 }),
  );
  queries.turn(a!, b!, c!, probation!);
  const runs = queries.log
    .slice(queries.log.indexOf('watchdog 10'))
    .map((line) => line.replace(/ \d+ ms/, ''));
  expect(runs).toEqual(['watchdog 10', 'a', 'b', 'watchdog 10', 'c', 'watchdog 1', 'probation']);
});

test('a query waits for its prefetch, and then for a snapshot if the state was lost meanwhile', () => {
  const queries = new ScriptedQueries();
  onTestFinished(() => void vi.restoreAllMocks());
  const holds = vi.spyOn(QueryPrefetcher.prototype, 'holds').mockReturnValueOnce(true);
  expect(queries.turn({ key: 'a' })).toBe('');
  vi.spyOn(QueryPrefetcher.prototype, 'takeReady').mockReturnValueOnce([holds.mock.calls[0]![0]]);
  queries.raft.isStateLost = true;
  expect(queries.turn()).toBe('');
  queries.raft.isStateLost = false;
  expect(queries.turns()).toEqual(['a']);
});
