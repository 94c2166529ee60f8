/** A program for `runVirtually`: plays an operator's steps on real nodes and on the model, and prints the first difference. */

import { deepStrictEqual, strictEqual } from 'node:assert';
import * as fc from 'fast-check';
import { checkProperty } from '../../../support/check-property.ts';
import { World } from '../../../support/virtual/world.ts';
import { MembershipModel } from './membership-model.ts';
import { OperatedCluster } from './operated-cluster.ts';
import { EXAMPLES, type Step, steps } from './operator-steps.ts';

const { seed, count } = JSON.parse(process.argv[2]!) as { readonly seed: number; readonly count: number };

const details = await checkProperty(fc.property(steps, play), {
  seed,
  numRuns: EXAMPLES.length + count,
  examples: EXAMPLES.map((example) => [example]),
});
const failure = details.failed
  ? `${JSON.stringify(details.counterexample?.[0])}\n${String(details.errorInstance)}`
  : '';
process.stdout.write(JSON.stringify({ failure }));

function play(all: readonly Step[]): Promise<void> {
  const world = new World({ seed, latencyMs: 1 });
  return world.run(async () => {
    const [model, cluster] = [new MembershipModel(), new OperatedCluster(world)];
    await cluster.settle();
    for (const step of all) {
      const expected = model.take(step);
      if (expected === undefined) continue;
      // The command waits for a learner, so its dry run passes.
      if (step.kind === 'remove' || step.kind === 'promote')
        strictEqual(
          await cluster.check(step.kind, step.id),
          expected.code === 'LEARNER_BEHIND' ? undefined : expected.code,
        );
      const outcome = await cluster.take(step);
      deepStrictEqual(
        { step, outcome, members: await cluster.show() },
        { step, outcome: expected, members: model.shown },
      );
    }
  });
}
