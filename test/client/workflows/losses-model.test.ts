/** Generated handlers that could lose a signal, a failure or a result. The in-memory store replays them before each turn. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Declined } from '../../../src/client/workflows/workflow-run.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { inMemory, type Run, Trial } from './fixture.ts';

type Entrant = (run: Run, name: string) => Promise<unknown>;

const ENTRANTS = {
  direct: (run, name) => run.waitFor(name),
  list: (run, name) => run.waitFor([name]).then(({ data }) => data),
  caught: (run, name) => run.waitFor(name).catch(() => 'never'),
  finally: (run, name) => run.waitFor(name).finally(() => undefined),
  returned: async (run, name) => run.waitFor(name),
  awaited: async (run, name) => await (async () => [await run.waitFor(name)])().then(([data]) => data),
  nested: async (run, name) =>
    (
      await Promise.all([
        Promise.any([run.waitFor(name), Promise.reject(new Error('no'))]),
        Promise.resolve(),
      ])
    )[0],
} satisfies Record<string, Entrant>;
/** The entrants that have no code after their wait. */
const BARE: readonly string[] = ['direct', 'caught', 'returned'];
const RACES = {
  race: (_, entrants) => Promise.race(entrants),
  any: (_, entrants) => Promise.any(entrants),
  declared: (run, entrants) => run.race(entrants),
} satisfies Record<string, (run: Run, entrants: Promise<unknown>[]) => Promise<unknown>>;

/** Ways to use a step, and whether its failure is then handled. */
const USES = {
  awaited: [true, async (call) => await call().catch(() => undefined)],
  settled: [true, (call) => Promise.allSettled([call()])],
  late: [true, (call, later) => void later.push(call())],
  lateFunction: [true, (call, later) => void later.push((async () => [await call()])())],
  detachedCatch: [true, (call) => void call().catch(() => undefined)],
  dropped: [false, (call) => void call()],
  resolved: [false, (call) => void Promise.resolve(call())],
  chained: [false, (call) => void call().then(() => undefined)],
  detached: [false, (call) => void (async () => [await call()])()],
  combined: [false, (call) => void Promise.all([call(), Promise.resolve()])],
} satisfies Record<string, [boolean, (call: () => Promise<unknown>, later: Promise<unknown>[]) => unknown]>;

const keyOf = <Key extends string>(table: Record<Key, unknown>) =>
  fc.constantFrom(...(Object.keys(table) as Key[]));
const name = fc.constantFrom('go', 'stop');
const race = fc.constantFrom('race', 'any', 'declared', 'declared', 'declared', 'declared');
const statement = fc.oneof(
  { weight: 5, arbitrary: fc.record({ op: fc.constant('send'), name }) },
  { weight: 6, arbitrary: fc.record({ op: fc.constant('race'), name, race, entrant: keyOf(ENTRANTS) }) },
  { weight: 3, arbitrary: fc.record({ op: fc.constant('again'), name, race }) },
  { weight: 3, arbitrary: fc.record({ op: fc.constant('open'), name }) },
  { weight: 6, arbitrary: fc.record({ op: fc.constant('peek'), name, race }) },
  { weight: 2, arbitrary: fc.record({ op: fc.constant('step'), use: keyOf(USES), fails: fc.boolean() }) },
  fc.record({ op: fc.constantFrom('poll', 'unawaited'), name }),
  fc.record({ op: fc.constant('fetch'), read: fc.constantFrom(undefined, 'id', 'id', 'status') }),
  fc.record({ op: fc.constant('restart') }),
);
type Statement = typeof statement extends fc.Arbitrary<infer Value> ? Value : never;

/** The statements, and the uses of a step, that always end a turn. */
const AWAITING: readonly string[] = ['send', 'poll', 'fetch', 'restart', 'awaited', 'settled'];

/** What a run does: each signal's data is the index of the statement that sends it, or negative if it is early. */
function model(program: readonly Statement[], early: readonly string[]) {
  const queues = new Map(
    ['go', 'stop'].map((each) => [each, early.flatMap((sent, at) => (sent === each ? -1 - at : []))]),
  );
  const raced = new Map<string, number | undefined>();
  const [seen, actions]: [unknown[], number[]] = [[], []];
  const hidden = new Map<string, boolean>();
  let isLost = false;
  // The steps of a refused turn never begin.
  let begun = 0;
  // A turn that polls a wait first runs as if the wait had no signal.
  let polledName: string | undefined;
  for (const [at, each] of program.entries()) {
    const queue = ('name' in each && queues.get(each.name)) || [];
    if (each.op === 'send') queue.push(at);
    if (each.op === 'poll') seen.push(queue.shift() ?? 'timer');
    if (each.op === 'race' || each.op === 'open') raced.set(each.name, undefined);
    if (each.op === 'race' || each.op === 'open')
      hidden.set(each.name, each.op === 'race' && !BARE.includes(each.entrant));
    if ((each.op === 'race' || each.op === 'again' || each.op === 'peek') && raced.has(each.name)) {
      const isOpen = raced.get(each.name) === undefined;
      const isPolled = each.op === 'again' && polledName === each.name;
      if (isOpen || isPolled || each.op === 'peek')
        polledName = isOpen && each.op === 'peek' ? each.name : undefined;
      if (each.op === 'peek') begun = actions.length;
      if ((isOpen || isPolled) && hidden.get(each.name) && each.race !== 'declared')
        return { actions: actions.slice(0, begun), end: 'use run.race' };
      if (isOpen) begun = actions.length;
      raced.set(each.name, raced.get(each.name) ?? queue.shift());
      seen.push(raced.get(each.name) ?? 'timer');
    }
    if (each.op === 'send' || each.op === 'step' || each.op === 'fetch') actions.push(at);
    if (AWAITING.includes(each.op === 'step' ? each.use : each.op))
      [begun, polledName] = [actions.length, undefined];
    if (each.op === 'step') isLost ||= each.fails && !USES[each.use][0];
    if (each.op === 'fetch' && each.read === 'status') return { actions, end: 'was not stored' };
    if (each.op === 'fetch' && each.read === 'id') seen.push(at);
    if (each.op === 'restart' && isLost) break;
    if (each.op === 'restart') raced.clear();
  }
  if (isLost) return { actions, end: 'nothing awaits or catches' };
  return {
    actions,
    end: { seen, unread: [...queues].flatMap(([each, left]) => (left.length > 0 ? each : [])) },
  };
}

async function handle(
  program: readonly Statement[],
  run: Run,
  t: Trial,
  input: { from: number; seen: unknown[] },
) {
  const { from, seen } = input;
  const raced = new Map<string, Promise<unknown>>();
  const later: Promise<unknown>[] = [];
  for (const [at, each] of [...program.entries()].slice(from)) {
    const step = (action: () => unknown) => run.step(`${at}`, () => (t.calls.push(at), action()));
    if (each.op === 'send') await step(() => t.flow.signal(t.id, each.name, at));
    if (each.op === 'poll') seen.push((await run.waitFor(each.name, { timeoutMs: 0 })) ?? 'timer');
    if (each.op === 'unawaited') void run.waitFor(each.name);
    if (each.op === 'race') raced.set(each.name, ENTRANTS[each.entrant](run, each.name));
    if ((each.op === 'race' || each.op === 'again') && raced.has(each.name)) {
      const entrants = [raced.get(each.name)!, run.sleep('timer', 0).then(() => 'timer')];
      seen.push(await RACES[each.race](run, entrants));
    }
    if (each.op === 'open') raced.set(each.name, run.waitFor(each.name));
    if (each.op === 'peek' && raced.has(each.name)) {
      await run.step(`before-${at}`, () => undefined);
      const entrants = [raced.get(each.name)!, Promise.resolve('timer')];
      seen.push(await RACES[each.race](run, entrants));
    }
    if (each.op === 'step')
      await USES[each.use][1](() => step(() => each.fails && Promise.reject(new Declined('no'))), later);
    if (each.op === 'fetch') {
      const response = await step(() => Object.assign(new Response(''), { id: at }));
      if (each.read !== undefined) seen.push(Reflect.get(response as object, each.read));
    }
    if (each.op === 'restart')
      return Promise.allSettled(later).then(() => run.restart({ from: at + 1, seen }));
  }
  await Promise.allSettled(later);
  return seen;
}

test('runs with races, polls, early signals and unawaited steps equal the model', async () => {
  captureWarnings();
  const channel = inMemory();
  const programs = fc.array(statement, { maxLength: 12, size: 'max' });
  const property = fc.property(programs, fc.array(name, { maxLength: 2 }), async (program, early) => {
    const t = new Trial(channel, (run, trial, input) => handle(program, run, trial, input), {
      input: { from: 0, seen: [] },
    });
    try {
      await t.start();
      for (const [at, each] of early.entries()) await t.flow.signal(t.id, each, -1 - at);
      await t.deploy();
      const end = await t.flow.result(t.id).then(
        async (seen) => ({ seen, unread: (await t.flow.getRun(t.id))?.unreadSignals }),
        (error: Error) =>
          /was not stored|use run\.race|nothing awaits or catches/.exec(error.message)?.[0] ?? error.message,
      );
      expect({ actions: t.calls, end }).toEqual(model(program, early));
    } finally {
      await t.close();
    }
  });
  const polled: Statement[] = [
    { op: 'race', name: 'go', race: 'declared', entrant: 'list' },
    { op: 'send', name: 'go' },
    { op: 'peek', name: 'go', race: 'declared' },
    { op: 'again', name: 'go', race: 'race' },
  ];
  await fc.assert(property, { numRuns: 25, examples: [[polled, []]] });
});

const NOW = Temporal.ZonedDateTime.from('2030-03-31T02:30:00.000000001-04:00[America/New_York][u-ca=hebrew]');
const { result: stepResult } = fc.letrec<{ result: unknown }>((tie) => {
  const instance = fc.constantFrom<() => unknown>(
    () => new URL('https://ann@example.org/a?b=c#d'),
    () => NOW,
    () => NOW.toInstant(),
    () => NOW.toPlainDate(),
    () => NOW.toPlainTime(),
    () => NOW.toPlainDateTime(),
    () => NOW.toPlainDate().toPlainYearMonth(),
    () => NOW.toPlainDate().toPlainMonthDay(),
    () => Temporal.Duration.from({ hours: -36, milliseconds: -1_500 }),
  );
  const leaf = fc.oneof(
    instance.map((make) => make()),
    fc.constantFrom('text', 1, 1n, null, new Date(0)),
  );
  const keys = fc.uniqueArray(leaf, { maxLength: 3, selector: String });
  return {
    result: fc.oneof(
      { maxDepth: 2 },
      leaf,
      fc.array(tie('result'), { maxLength: 3 }),
      fc.dictionary(fc.constantFrom('a', '0', '$date', '__proto__'), tie('result'), {
        noNullPrototype: true,
      }),
      keys.map((items) => new Set(items)),
      fc.tuple(keys, tie('result')).map(([items, value]) => new Map(items.map((key) => [key, value]))),
    ),
  };
});

/** Describes a value with its types, which `toEqual` cannot see in Temporal's values. */
function describeValue(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return `${typeof value} ${String(value)}`;
  if (Array.isArray(value)) return value.map(describeValue);
  const kind = Object.prototype.toString.call(value);
  if (value instanceof Temporal.Duration) return [kind, value.hours, value.seconds, value.milliseconds];
  if ('toJSON' in value) return [kind, JSON.stringify(value)];
  return [
    kind,
    (value instanceof Map || value instanceof Set ? [...value] : Object.entries(value)).map(describeValue),
  ];
}

test('URLs and Temporal values come back from a step as they were, without a warning', async () => {
  const warnings = captureWarnings();
  const channel = inMemory();
  const property = fc.property(stepResult, async (result) => {
    const t = new Trial(channel, async (run) => describeValue(await run.step('load', () => result)));
    try {
      await t.start();
      await t.deploy();
      expect(await t.flow.result(t.id)).toEqual(describeValue(result));
    } finally {
      await t.close();
    }
  });
  await fc.assert(property, { numRuns: 15 });
  expect(warnings).toEqual([]);
});
