/**
 * One case of the client's partition properties. Applications use the shipped client against real nodes in a virtual
 * world, while faults come and go. After the heal, everything must converge within its time bound. Then the clients are
 * closed, and all that they have observed is compared with the store's history.
 */

import { VirtualCluster } from '../../../support/virtual/virtual-cluster.ts';
import { RETRANSMIT_MS_MAX } from '../../../support/virtual/virtual-network.ts';
import { completesWithin, idle } from '../../../support/virtual/virtual-process.ts';
import { World } from '../../../support/virtual/world.ts';
import type { Application } from './application.ts';
import { CaseContext } from './case-context.ts';
import { checkConnections } from './check-connections.ts';
import { Checker } from './checker.ts';
import { Operator } from './operator.ts';
import type { Plan, Step } from './plan.ts';
import { StepRunner } from './step-runner.ts';
import { SHARED } from './store-state.ts';
import { JOB_RECOVERY_MS, RECOVERY_MS } from './time-bounds.ts';
import { monitorLeases } from './workloads/leases.ts';

export interface CaseResult {
  readonly violation: string | undefined;
  readonly observed: Checker['counts'];
  readonly memberChanges: number;
  /** A line for each step that ran. */
  readonly schedule: readonly string[];
  /** See `World.trace`. */
  readonly trace: string;
}

/** A case is shorter than the default interval, so no restart would otherwise begin from a stored state. */
const EARLY_STATE_WRITES = { stateWriteTicks: 20 };
const SHORT_LOG = { logEntriesMax: 40, logEntriesKept: 5, stateWriteEntriesMax: 16 };
const CHECK_INTERVAL_MS = 1_000;

export async function runPlan(plan: Plan): Promise<CaseResult> {
  const world = new World(plan);
  const limits = { ...EARLY_STATE_WRITES, ...(plan.hasShortLog && SHORT_LOG) };
  const cluster = new VirtualCluster(world, plan.nodes, { limits });
  const [operator, checker] = [new Operator(cluster), new Checker()];
  const context = new CaseContext(world, cluster, operator, checker);
  checkConnections(world, (count) => checker.check('invariants', false, count));
  const runner = new StepRunner(context, plan);
  const schedule: string[] = [];
  const main = async (): Promise<void> => {
    await operator.openShop();
    monitorLeases(context);
    await runner.start();
    for (const step of plan.steps) {
      await runner.untilDue(step);
      if (checker.violation !== undefined) return;
      const line = describeStep(step, cluster);
      schedule.push(line);
      world.log(line);
      await runner.run(step);
    }
    await runner.heal();
    if (!(await completesWithin(JOB_RECOVERY_MS + RECOVERY_MS, checkRecovery(context, runner))))
      checker.check('recovery', 'the store cannot be read');
  };
  await world.run(main).catch((error: unknown) => {
    checker.violation ??= `uncaught: ${error instanceof Error ? error.stack : String(error)}`;
  });
  const { violation, counts: observed } = checker;
  return { violation, observed, memberChanges: operator.memberChanges, schedule, trace: world.trace };
}

async function checkRecovery(context: CaseContext, runner: StepRunner): Promise<void> {
  const { operator, checker } = context;
  // Watches and mirrors must recover on their own, so no new call uses their clients before that.
  do {
    // Each watch needs an event after its start, which may be as late as its client's recovery.
    await operator.put(`${SHARED}healed`);
    await idle(CHECK_INTERVAL_MS);
    if (checker.violation !== undefined) return;
  } while (!checker.hasConverged(await operator.readStore()));
  const limitMs = Math.max(checker.healedMs + RECOVERY_MS - performance.now(), CHECK_INTERVAL_MS);
  const calls = runner.apps.map((app) => app.process.call(() => useEveryConnection(app)));
  if (!(await completesWithin(limitMs, Promise.all(calls))))
    return checker.check('recovery', `${RECOVERY_MS} ms after the heal, a new call is pending`);
  await runner.close();
  // An abandoned request may still arrive with its last retransmission.
  await idle(Math.max(0, checker.healedMs + RETRANSMIT_MS_MAX - performance.now()));
  checker.finish(await operator.readStore());
}

function useEveryConnection(app: Application): Promise<unknown> {
  const { kv } = app.client;
  const reads = Array.from(app.readOptions.values(), (read) =>
    app.call('last read', {}, (options) => kv.get('last', { ...options, ...read })),
  );
  return Promise.all([...reads, app.call('last put', {}, (options) => kv.put('last', '', options))]);
}

function describeStep({ app, act: { kind, ...parameters } }: Step, { leader }: VirtualCluster): string {
  const time = performance.now().toFixed().padStart(6);
  return `${time} ms  leader ${leader.id}  app ${app + 1}: ${kind} ${JSON.stringify(parameters)}`;
}
