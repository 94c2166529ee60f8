/** Generated handlers, run against a provider that applies each idempotency key once. */

import { setTimeout as pause } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ClusterChannel } from '../../../src/client/cluster-channel.ts';
import { RetryAfter } from '../../../src/client/queue/retry-after.ts';
import type { WorkflowRunRecord } from '../../../src/client/workflows/workflow-client.ts';
import { Declined, type StepContext } from '../../../src/client/workflows/workflow-run.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';
import { type Handler, type Run, type Site, Trial } from './fixture.ts';

interface Node {
  readonly op: string;
  readonly n: number;
  of?: Node[];
  name?: string;
  readonly reply?: string;
  readonly hasUndo?: boolean;
  readonly pivot?: boolean;
}

type Change = { readonly how: string; readonly at: number; readonly isGuarded: boolean };
type Event = { readonly kind: 'crash' | 'cancel' } | ({ readonly kind: 'deploy' } & Change);

interface Effect {
  readonly key: string;
  readonly name: string;
  readonly run: string;
  readonly node: Node;
  calls: number;
  isApplied: boolean;
}

const REPLIES = ['ok', 'ok', 'ok', 'ok', 'flaky', 'busy', 'declined', 'broken', 'slow', 'once'];
const ORDERED = ['seq', 'seq', 'allSettled', 'catch', 'catch', 'rethrow', 'finally', 'loop'];
const RACING = ['all', 'race', 'any', 'later', 'detach', 'branch', 'pool'];
const LIMITS: Record<string, object> = {
  once: { attempts: 1 },
  slow: { attempts: 2, timeoutMs: 20 },
  broken: { attempts: 3 },
};

function programs(ops: readonly string[], replies: readonly string[] = REPLIES): fc.Arbitrary<Node> {
  const pivot = fc.nat(19).map((n) => n === 7);
  const step = fc.record({
    op: fc.constant('step'),
    reply: fc.constantFrom(...replies),
    hasUndo: fc.boolean(),
    pivot,
  });
  const other = (...names: string[]) => fc.record({ op: fc.constantFrom(...names) });
  const leaf = fc.oneof(
    { arbitrary: step, weight: 12 },
    { arbitrary: other('sleep', 'signal'), weight: 4 },
    other('giveUp', 'throw'),
  );
  const tree = (depth: number): fc.Arbitrary<object> => {
    if (depth === 0) return leaf;
    const of = fc.array(tree(depth - 1), { minLength: 2, maxLength: 3 });
    return fc.oneof(leaf, { arbitrary: fc.record({ op: fc.constantFrom(...ops), of }), weight: 2 });
  };
  return fc.array(tree(2), { minLength: 1, maxLength: 3 }).map((of) => {
    let n = 0;
    const label = (node: Node): Node => ({ ...node, n: ++n, ...(node.of && { of: node.of.map(label) }) });
    return label({ op: 'seq', n, of: of as Node[] });
  });
}

function nodesOf(node: Node): readonly Node[] {
  return [node, ...(node.of ?? []).flatMap(nodesOf)];
}

/** Adds, removes, renames or reorders one node. A renamed step still causes the same effect. */
function change(program: Node, { how, at }: Change): Node {
  const changed = structuredClone(program);
  const outsideChildren = (node: Node): Node[] =>
    node.op === 'child' ? [] : [node, ...(node.of ?? []).flatMap(outsideChildren)];
  const lists = outsideChildren(changed).flatMap(({ of }) => (of === undefined ? [] : [of]));
  const of = lists[at % lists.length] as Node[];
  const index = at % of.length;
  if (how === 'add') of.splice(index, 0, { op: 'step', n: 99, reply: 'ok', hasUndo: true });
  if (how === 'remove') of[index] = { op: 'seq', n: 98, of: [] };
  if (how === 'rename') (of[index] as Node).name = 'renamed';
  if (how === 'reorder') of.reverse();
  return changed;
}

/** The external service, which notes whatever a workflow must never do to it. */
class Provider {
  readonly effects = new Map<string, Effect>();
  readonly undos = new Map<string, string>();
  readonly problems: string[] = [];
  isHealed = false;
  isRewound = false;
  readonly #prefix: string;

  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  counterOf({ key }: Effect): string {
    return `${this.#prefix}/${key}`;
  }

  async act(
    id: string,
    fields: Pick<Effect, 'name' | 'run' | 'node'>,
    { idempotencyKey: key, tx, signal }: StepContext,
  ) {
    const known = this.effects.get(id);
    if (this.undos.has(id) && known?.key === key)
      this.problems.push(`${id} has been undone, and repeats under its old key`);
    const isForgotten = this.undos.delete(id) || (this.isRewound && known?.isApplied === false);
    const effect = (isForgotten ? undefined : known) ?? { ...fields, key, calls: 0, isApplied: false };
    this.effects.set(id, effect);
    if (effect.key !== key) this.problems.push(`${id} repeats under another key`);
    const reply = this.isHealed ? 'ok' : fields.node.reply;
    const isFirst = ++effect.calls === 1;
    if (reply === 'once' && !isFirst) this.problems.push(`${id} has one attempt, and runs again`);
    if (reply === 'declined') throw new Declined('no');
    if (reply === 'busy' && isFirst) throw new RetryAfter(1);
    effect.isApplied = true;
    await pause(reply === 'slow' ? 60_000 : fields.node.n % 3, undefined, reply === 'slow' ? { signal } : {});
    if (reply === 'broken' || (reply === 'flaky' && isFirst)) throw new Error('the reply was lost');
    const counter = this.counterOf(effect);
    tx.put(counter, `${(await tx.get(counter))?.text() ?? ''}x`);
    return id;
  }

  undo(id: string, { op }: Node, result: unknown, key: string): void {
    if (op === 'step' && result !== id) this.problems.push(`${id} is undone with ${String(result)}`);
    if ((this.undos.get(id) ?? key) !== key)
      this.problems.push(`the undo of ${id} repeats under another key`);
    this.undos.set(id, key);
  }
}

async function evaluate(node: Node, run: Run, path: string, t: Trial, provider: Provider): Promise<unknown> {
  const { op, n, of = [], reply = '' } = node;
  const [id, name] = [`${path}/${n}`, `${path}/${node.name ?? n}`];
  const [first, second] = of as [Node, Node];
  const sub = (each: Node, suffix = '') => evaluate(each, run, path + suffix, t, provider);
  const inTurn = async (nodes: readonly Node[], suffix = '') => {
    const results = [];
    for (const each of nodes) results.push(await sub(each, suffix));
    return results;
  };
  const undo = (result: unknown, step: StepContext) => provider.undo(id, node, result, step.idempotencyKey);
  const all = () => of.map((each) => sub(each));
  const hasSignal = nodesOf(node).some((each) => each.op === 'signal');
  const cases: Record<string, () => unknown> = {
    step: () => {
      const options = { ...LIMITS[reply], pivot: node.pivot, undo: node.hasUndo ? undo : undefined };
      const owner = `${path.startsWith('/') ? t.child.name : t.name} ${run.id}`;
      return run.step(name, (step) => provider.act(id, { name, run: owner, node }, step), options);
    },
    sleep: () => run.sleep(name, n % 5),
    signal: () => run.waitFor(`s${n}`, { timeoutMs: n % 5 }),
    giveUp: () => Promise.reject(run.giveUp(id)),
    throw: () => Promise.reject(new Error(id)),
    seq: () => inTurn(of),
    all: () => Promise.all(all()),
    race: () => (hasSignal ? run.race(all()) : Promise.race(all())),
    any: () => (hasSignal ? run.race(all()) : Promise.any(all())),
    allSettled: async () => (await Promise.allSettled(all())).map(({ status }) => status),
    catch: () => sub(first).catch(() => inTurn(of.slice(1))),
    rethrow: () => sub(first).catch((error) => sub(second).then(() => Promise.reject(error))),
    finally: async () => {
      try {
        return await sub(first);
      } finally {
        await sub(second);
      }
    },
    later: async () => {
      const [a, b] = [sub(first), sub(second)];
      return [await a, await b];
    },
    detach: () => (void sub(first), sub(second)),
    loop: async () => [await inTurn(of, '.0'), await inTurn(of, '.1')],
    branch: async () =>
      sub(second, `.${await run.race([sub(first).then(() => 'x'), run.sleep(name, 2).then(() => 'y')])}`),
    pool: async () => {
      const queue = [...of];
      const work = async () => {
        for (let next; (next = queue.shift()) !== undefined;) await sub(next);
      };
      await Promise.all([work(), work()]);
    },
    child: () => run.child(name, t.child, { body: { op: 'seq', n: 0, of }, path: `/${id}` }, { undo }),
  };
  return cases[op]?.();
}

interface Disturbances {
  /** What happens at each boundary, which is before or after a commit. */
  readonly events?: ReadonlyMap<number, Event>;
  /** Chooses the step from which the operator retries a dead letter. */
  readonly rewind?: number;
}

/** Runs a program, repairs it as an operator would, and checks the provider's ledger. Returns the path that it first took. */
async function simulate(channel: ClusterChannel, program: Node, { events, rewind }: Disturbances = {}) {
  let [boundaries, isUnguarded, isQuiet] = [0, false, false];
  const handlerOf =
    (bodyOf: (run: Run) => Node): Handler =>
    (run, trial) =>
      evaluate(bodyOf(run), run, '', trial, provider);
  const onBoundary = async () => {
    const event = isQuiet ? undefined : events?.get(boundaries);
    boundaries++;
    if (event?.kind === 'cancel') await t.flow.cancel(t.id);
    if (event?.kind === 'crash') await t.deploy();
    if (event?.kind !== 'deploy') return;
    const changed = change(program, event);
    isUnguarded ||= !event.isGuarded;
    await t.deploy(
      handlerOf((run) => (event.isGuarded && run.version < 2 ? program : changed)),
      2,
    );
  };
  const waits = nodesOf(program).filter(({ op }) => op === 'signal');
  const child: Handler = (run, trial, { body, path }) => evaluate(body, run, path, trial, provider);
  const t = new Trial(
    channel,
    handlerOf(() => program),
    { onBoundary, child, signals: waits.map(({ n }) => `s${n}`) },
  );
  const provider = new Provider(t.name);
  try {
    await t.start();
    for (const { n } of waits) if (n % 2 === 1) await t.flow.signal(t.id, `s${n}`, n);
    await t.deploy();
    const runs = await settle(t);
    const root = runs.get(`${t.name} ${t.id}`) as WorkflowRunRecord;
    const path = { state: root.state, result: root.result, effects: [...provider.effects.keys()].sort() };
    const count = boundaries;
    for (const { reason = '' } of isUnguarded ? [] : runs.values())
      expect(reason).not.toMatch(/run\.version|`run`|run\.race|is still open/);
    isQuiet = true;
    provider.isHealed = true;
    provider.isRewound = rewind !== undefined;
    await check(t, provider, await repair(t, root, rewind), { isUnguarded });
    return { path, count };
  } finally {
    await t.close();
  }
}

/** Waits until no run can go on, and returns all runs. Only an operator can help a parent whose child was refused. */
async function settle(t: Trial): Promise<ReadonlyMap<string, WorkflowRunRecord>> {
  const flows = [
    [t.name, t.flow],
    [t.child.name, t.client.workflow(t.child)],
  ] as const;
  const countOpen = async () => {
    const queues = (await t.client.queues()).filter(
      ({ queue }) => queue === t.name || queue === t.child.name,
    );
    return queues.reduce((sum, { counts }) => sum + counts.ready + counts.received + counts.delayed, 0);
  };
  await until(`all runs of ${t.name} have ended or failed`, async () => (await countOpen()) === 0);
  const runs = new Map<string, WorkflowRunRecord>();
  for (const [name, flow] of flows)
    for (const list of [flow.list(), flow.history()])
      for await (const run of list) runs.set(`${name} ${run.id}`, run);
  return runs;
}

/** Retries the root once its cause has passed, and cancels the dead letters that remain. */
async function repair(t: Trial, root: WorkflowRunRecord, rewind: number | undefined) {
  const names = root.steps
    .filter(({ state }) => state === 'done' || state === 'failed')
    .map(({ name }) => name);
  const from = rewind === undefined ? undefined : names[rewind % names.length];
  const mayRewind = from !== undefined && !root.steps.some(({ state }) => state === 'gave-up');
  await t.flow.retry(t.id, mayRewind ? { from, force: true } : {});
  for (const [key, { id, state }] of await settle(t)) {
    const flow = key.startsWith(t.child.name) ? t.client.workflow(t.child) : t.flow;
    if (state === 'failed' && !(await flow.cancel(id, { force: true }))) await flow.retry(id);
    if (state === 'failed') await settle(t);
  }
  return settle(t);
}

async function check(
  t: Trial,
  provider: Provider,
  runs: ReadonlyMap<string, WorkflowRunRecord>,
  { isUnguarded = false },
) {
  const { problems, undos } = provider;
  for (const { state, reason } of runs.values())
    if (state === 'failed' && !isUnguarded) problems.push(`a run is left: ${reason}`);
  for (const [id, effect] of provider.effects) {
    const { name, node, isApplied } = effect;
    const { state, inDoubt, notUndone } = runs.get(effect.run) as WorkflowRunRecord;
    const commits = (await t.client.kv.get(provider.counterOf(effect)))?.text().length ?? 0;
    const isNamed = inDoubt.includes(name) || notUndone.includes(name);
    // A forced retry commits a step without an undo again, under its key.
    if (commits > 1 + Number(provider.isRewound && !node.hasUndo))
      problems.push(`the writes of ${id} were applied twice`);
    if (undos.has(id) && commits === 0) problems.push(`${id} is undone, but has not completed`);
    if (isApplied && commits === 0 && !isNamed) problems.push(`${id} has had an effect, and is not in doubt`);
    const mustUndo = state !== 'completed' && commits > 0 && !undos.has(id);
    if (mustUndo && ((node.hasUndo && state !== 'failed') || !isNamed))
      problems.push(`${id} is neither undone nor named`);
  }
  expect(problems).toEqual([]);
}

/** @param numRuns - number of programs for each property */
export function testPrograms(site: Site, numRuns: number): void {
  const anyProgram = programs([...ORDERED, ...RACING, 'child']);
  const positions = fc.array(fc.nat(999), { minLength: 3, maxLength: 3 });
  const holds = <Values extends unknown[]>(
    values: fc.Arbitrary<Values>,
    predicate: (channel: ClusterChannel, ...given: Values) => Promise<void>,
  ) => {
    captureWarnings();
    const channel = site();
    return fc.assert(
      fc.property(values, (given) => predicate(channel, ...given)),
      { numRuns, endOnFailure: true },
    );
  };

  // The winner of a race depends on real time, and a crash rightly changes the outcome of a step with few attempts.
  const ordered = programs(
    [...ORDERED.filter((op) => op !== 'allSettled'), 'child'],
    ['ok', 'ok', 'flaky', 'busy', 'declined'],
  );
  test('a crash at any boundary leaves the path as it is', () =>
    holds(fc.tuple(ordered, positions), async (channel, program, chosen) => {
      const { path, count } = await simulate(channel, program);
      for (const at of chosen) {
        const { path: crashed } = await simulate(channel, program, {
          events: new Map([[at % count, { kind: 'crash' }]]),
        });
        expect(crashed, `crash at ${at % count}`).toEqual(path);
      }
    }));

  test('a cancellation at any boundary, with a crash soon after, undoes or names every effect', () =>
    holds(fc.tuple(anyProgram, positions, fc.nat(6)), async (channel, program, chosen, gap) => {
      const { count } = await simulate(channel, program);
      for (const at of chosen.map((each) => each % count))
        await simulate(channel, program, {
          events: new Map<number, Event>([
            [at + gap, { kind: 'crash' }],
            [at, { kind: 'cancel' }],
          ]),
        });
    }));

  const deployment = fc.record({
    how: fc.constantFrom('add', 'remove', 'rename', 'reorder'),
    at: fc.nat(50),
    isGuarded: fc.boolean(),
  });
  test('a deployment at any boundary, guarded or not, repeats no effect', () =>
    holds(
      fc.tuple(anyProgram, positions, deployment, fc.nat(12)),
      async (channel, program, chosen, changed, gap) => {
        const { count } = await simulate(channel, program);
        for (const at of chosen.map((each) => each % count)) {
          const later: Event = { kind: gap % 2 === 1 ? 'cancel' : 'crash' };
          await simulate(channel, program, {
            events: new Map<number, Event>([
              [at + gap, later],
              [at, { kind: 'deploy', ...changed }],
            ]),
          });
        }
      },
    ));

  test('a retry from any call repeats an effect under another key only after its undo', () =>
    holds(fc.tuple(programs([...ORDERED, ...RACING]), positions), async (channel, program, chosen) => {
      const failing = { ...program, of: [...(program.of ?? []), { op: 'throw', n: 97 }] };
      for (const rewind of chosen) await simulate(channel, failing, { rewind });
    }));
}
