/** The child process of `checkClient`. */

import * as fc from 'fast-check';
import { checkProperty } from '../../../support/check-property.ts';
import { ShrinkingArbitrary } from '../../../support/shrinking-arbitrary.ts';
import type { ClientReport, ClientRequest } from './check-client.ts';
import { plans } from './generate-plans.ts';
import type { Plan } from './plan.ts';
import { runPlan } from './run-plan.ts';
import { simplerPlans } from './simpler-plans.ts';

const OPERATIONS: ReadonlySet<string> = new Set([
  'restart-app',
  'reload-proxies',
  'compact',
  'transfer',
  'burst',
  'abort',
  'refuse-retry',
]);

const request = JSON.parse(process.argv[2]!) as ClientRequest;
const report: ClientReport = { cases: 0, observed: {}, faults: {}, traces: [] };
const failure = (await checkStored(request)) ?? (await checkGenerated(request));
console.info(JSON.stringify({ ...report, failure }));

async function checkStored({ stored = {} }: ClientRequest): Promise<string | undefined> {
  for (const [name, plan] of Object.entries(stored)) {
    try {
      await checkPlan(plan);
    } catch (error) {
      return `The stored case "${name}" failed.\n${(error as Error).message}`;
    }
  }
  return undefined;
}

async function checkGenerated({
  nodes,
  seed,
  cases,
  replay,
  shrinks = true,
}: ClientRequest): Promise<string | undefined> {
  const details = await checkProperty(
    fc.property(new ShrinkingArbitrary(plans(nodes), simplerPlans), checkPlan),
    {
      // Each cluster size gets its own plans.
      seed: seed ^ (nodes << 24),
      numRuns: cases,
      endOnFailure: !shrinks,
      ...(replay !== undefined && { path: replay, numRuns: 1, endOnFailure: true }),
    },
  );
  report.cases = details.numRuns;
  if (!details.failed) return undefined;
  return [
    `Case ${details.numRuns} failed, and was shrunk ${details.numShrinks} times.`,
    (details.errorInstance as Error).message,
    `Plan: ${JSON.stringify(details.counterexample?.[0])}`,
    `Replay: SEED=${seed} REPLAY=${details.counterexamplePath} npm run test:partitions -- shipped-client -t '${nodes} nodes'`,
  ].join('\n');
}

/** Adds a run to the report. A violation throws, with the steps that led to it. */
async function checkPlan(plan: Plan): Promise<void> {
  const { violation, observed, memberChanges, schedule, trace } = await runPlan(plan);
  report.traces.push(trace);
  if (violation !== undefined) throw new Error([violation, 'Schedule:', ...schedule].join('\n'));
  for (const [property, count] of Object.entries(observed)) add(report.observed, property, count);
  add(report.faults, 'membership changes', memberChanges);
  for (const { topology } of plan.apps)
    if (topology !== undefined) add(report.faults, `${topology.front}, members ${topology.members}`, 1);
  for (const { act, atRequest } of plan.steps) {
    if (atRequest !== undefined) add(report.faults, 'faults tied to a request', 1);
    if (act.kind === 'cut') add(report.faults, `cut ${act.sides}`, 1);
    else if ('forMs' in act || OPERATIONS.has(act.kind)) add(report.faults, act.kind, 1);
  }
}

function add(counts: Record<string, number>, name: string, count: number): void {
  counts[name] = (counts[name] ?? 0) + count;
}
