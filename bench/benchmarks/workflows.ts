import { defineWorkflow } from '../../src/client/workflows/define-workflow.ts';
import { field } from '../../src/core/machine/framework/field.ts';
import type { Bench, Benchmark, Subject } from '../benchmark.ts';
import { measureTarget } from '../measure/target-load.ts';
import { DbosTarget } from '../targets/dbos.ts';
import { freePorts } from '../targets/free-ports.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import { hasPostgres } from '../targets/postgres-directory.ts';
import type { Servers } from '../targets/target.ts';

/** The exports of a build that define a workflow. */
export interface WorkflowLibrary {
  readonly defineWorkflow: typeof defineWorkflow;
  readonly field: typeof field;
}

const IN_FLIGHT = 100;
const STEPS = ['reserve', 'charge', 'pack', 'ship', 'notify'];

/** Compares workflows with DBOS. Each is started in its own call, and counts once its caller has the result. */
export const WORKFLOWS_BENCHMARK: Benchmark = {
  name: 'workflows',
  asks: `workflows of ${STEPS.length} empty steps that one Node process starts and runs, ${IN_FLIGHT} at a time`,
  bars: [{ figure: 'perSecond', over: 'dbos', wants: 'at least', bar: 3.5 }],
  begin: async (bench) => {
    const kvorum = await bench.start(await KvorumTarget.create({ firstPort: bench.nextPort() }));
    const own = await subjectOf(bench, kvorum, startWorkflows(kvorum));
    if (!hasPostgres()) {
      bench.note('PostgreSQL is not installed, so workflows are not compared with DBOS');
      return [own];
    }
    const [port = 0] = await freePorts(bench.nextPort(), 1);
    const dbos = await bench.start(new DbosTarget(port, STEPS));
    return [own, await subjectOf(bench, dbos, dbos.run)];
  },
};

/**
 * Starts a worker, and returns an operation that starts a workflow and waits for its result.
 *
 * @param library - that of the build to which the client belongs
 */
export function startWorkflows(
  { client }: KvorumTarget,
  library: WorkflowLibrary = { defineWorkflow, field },
): (input: number) => Promise<unknown> {
  const flow = client.workflow(
    library.defineWorkflow('bench-workflow', { input: { number: library.field.integer() } }),
  );
  flow.work(
    async ({ number }, run) => {
      for (const name of STEPS) await run.step(name, () => number);
      return number;
    },
    { concurrency: IN_FLIGHT, signals: false },
  );
  return async (number) => flow.result(await flow.start({ number }));
}

async function subjectOf(
  bench: Bench,
  target: Servers,
  run: (input: number) => Promise<unknown>,
): Promise<Subject> {
  const operation = async (input: number): Promise<void> => {
    if ((await run(input)) !== input) throw new Error(`a workflow of ${target.name} has a wrong result`);
  };
  await bench.warmUp(target, { kind: 'workflow', operation, inFlight: IN_FLIGHT });
  const load = { inFlight: IN_FLIGHT, warmUpMs: bench.warmUpMs, durationMs: bench.durationMs };
  return { name: target.name, measure: () => measureTarget(target, operation, load) };
}
