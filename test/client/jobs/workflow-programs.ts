/** Generated handlers of workflows, and a model that runs them once from start to end, with plain promises. */

import { setImmediate } from 'node:timers/promises';
import fc from 'fast-check';

/** `flaky` fails the first time that it is called. */
export type Behaviour = 'ok' | 'flaky' | 'gives-up';

export type Program =
  | { readonly kind: 'step'; readonly behaviour: Behaviour; readonly turns: number }
  | { readonly kind: 'wait' }
  | { readonly kind: 'give-up' }
  | { readonly kind: 'try'; readonly body: Program; readonly handler: Program }
  | { readonly kind: 'loop'; readonly body: Program }
  | { readonly kind: 'sequence' | 'all' | 'race'; readonly parts: readonly Program[] };

/** What a program needs of a workflow. */
export interface Runtime {
  step(name: string, step: Extract<Program, { kind: 'step' }>): Promise<string>;
  wait(name: string): Promise<unknown>;
  giveUp(): Error;
}

const step: fc.Arbitrary<Program> = fc.record({
  kind: fc.constant('step'),
  behaviour: fc.oneof(
    { arbitrary: fc.constant<Behaviour>('ok'), weight: 16 },
    { arbitrary: fc.constant<Behaviour>('flaky'), weight: 7 },
    { arbitrary: fc.constant<Behaviour>('gives-up'), weight: 1 },
  ),
  turns: fc.nat(6),
});

/** Waits are not allowed in parallel branches. */
function programs(depth: number, { mayWait }: { readonly mayWait: boolean }): fc.Arbitrary<Program> {
  const leaf = fc.oneof(
    { arbitrary: step, weight: 20 },
    { arbitrary: fc.constant<Program>({ kind: 'wait' }), weight: mayWait ? 8 : 0 },
    { arbitrary: fc.constant<Program>({ kind: 'give-up' }), weight: 1 },
  );
  if (depth === 0) return leaf;
  const inner = programs(depth - 1, { mayWait });
  const branches = fc.array(programs(depth - 1, { mayWait: false }), { minLength: 2, maxLength: 2 });
  return fc.oneof(
    leaf,
    fc.record({ kind: fc.constant('try'), body: inner, handler: inner }),
    fc.record({ kind: fc.constant('loop'), body: inner }),
    fc.record({ kind: fc.constant('sequence'), parts: fc.array(inner, { minLength: 2, maxLength: 2 }) }),
    fc.record({ kind: fc.constantFrom('all', 'race'), parts: branches }),
  );
}

export const program: fc.Arbitrary<Program> = fc.record({
  kind: fc.constant('sequence'),
  parts: fc.array(programs(2, { mayWait: true }), { minLength: 1, maxLength: 3 }),
});

/** Runs a program. Each step is named after the value before it, so that another path has other effects. */
export async function execute(node: Program, runtime: Runtime, at = 'p', before = ''): Promise<string> {
  const part = (each: Program, index: number, value = before): Promise<string> =>
    execute(each, runtime, `${at}${index}`, value);
  switch (node.kind) {
    case 'step':
      return runtime.step(`${at}:${before}`, node);
    case 'wait':
      return `${before}${(await runtime.wait(at)) === undefined ? '-' : '+'}`;
    case 'give-up':
      throw runtime.giveUp();
    case 'try':
      try {
        return await part(node.body, 0);
      } catch (error) {
        return part(node.handler, 1, (error as Error).message);
      }
    case 'loop':
    case 'sequence': {
      let value = before;
      for (const [index, each] of (node.kind === 'loop' ? [node.body, node.body] : node.parts).entries())
        value = await part(each, index, value);
      return value;
    }
    case 'all':
      return (await Promise.all(node.parts.map((each, index) => part(each, index)))).join('&');
    case 'race':
      return Promise.race(node.parts.map((each, index) => part(each, index)));
  }
}

/** Returns what a step returns, and the message of its error. */
export function valueOf(name: string): string {
  return name.replace(/:.*/, '');
}

/** What a run has committed, in order, and its result. */
export interface Observed {
  readonly effects: readonly string[];
  readonly undone: readonly string[];
  readonly result: string;
}

export const GAVE_UP = 'gave up';

/** Whether some run without restarts does what was observed. It tries every order of the outcomes that commit nothing. */
export async function isPossible(
  node: Program,
  observed: Observed,
  signal: unknown,
  choices: readonly string[] = [],
): Promise<boolean> {
  const model = new ModelRun(node, observed, signal);
  await setImmediate();
  for (const name of choices) await model.settle(name);
  if (model.pending.size === 0) return model.matches();
  for (const name of model.candidates())
    if (await isPossible(node, observed, signal, [...choices, name])) return true;
  return false;
}

class ModelRun {
  readonly pending = new Map<string, () => void>();
  readonly #observed: Observed;
  readonly #effects: string[] = [];
  #end: { readonly result?: string } | undefined;
  #hasGivenUp = false;

  constructor(node: Program, observed: Observed, signal: unknown) {
    this.#observed = observed;
    const giveUp = (): Error => ((this.#hasGivenUp = true), new Error(GAVE_UP));
    const start = <Value>(name: string, outcome: () => Value): Promise<Value> =>
      new Promise<void>((resolve, reject) => {
        if (this.#hasGivenUp) reject(giveUp());
        else if (this.#end === undefined) this.pending.set(name, resolve);
      }).then(outcome);
    const step: Runtime['step'] = (name, { behaviour }) =>
      start(name, () => {
        if (behaviour === 'gives-up') throw giveUp();
        if (behaviour === 'flaky' && !observed.effects.includes(name)) throw new Error(valueOf(name));
        this.#effects.push(name);
        return valueOf(name);
      });
    void execute(node, { step, wait: (name) => start(name, () => signal), giveUp }).then(
      (result) => (this.#end = { result }),
      () => (this.#end = {}),
    );
  }

  candidates(): readonly string[] {
    const { effects } = this.#observed;
    return [...this.pending.keys()].filter(
      (name) => !effects.includes(name) || effects[this.#effects.length] === name,
    );
  }

  async settle(name: string): Promise<void> {
    this.pending.get(name)?.();
    this.pending.delete(name);
    await setImmediate();
  }

  matches(): boolean {
    const effects = this.#effects;
    const [undone, result] = this.#hasGivenUp ? [effects.toReversed(), GAVE_UP] : [[], this.#end?.result];
    return JSON.stringify({ effects, undone, result }) === JSON.stringify(this.#observed);
  }
}
