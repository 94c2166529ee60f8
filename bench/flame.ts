/**
 * `npm run bench -- flame [--seconds 10 --inflight 256 --op put|get|range|txn|job|insert|page --secured --cold --out DIR]` profiles
 * where the time of an operation goes. It loads three nodes until they reach their steady rate, then samples the main
 * threads of the leader, a follower and the client. For each thread it writes a `.cpuprofile` for DevTools and a flame
 * graph as SVG. It also prints the functions, files and directories that take the most time.
 */

import { mkdir, writeFile } from 'node:fs/promises';
import type { Profiler } from 'node:inspector';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { connect } from '../src/client/client.ts';
import { readFromNodes } from '../src/client/cluster/read-from-nodes.ts';
import type { StageReport } from '../src/node/metrics/stage-histograms.ts';
import { pagesOf } from './benchmarks/collections.ts';
import { startJobs } from './benchmarks/jobs.ts';
import { fill, keyOf, VALUE } from './benchmarks/keys.ts';
import { putTogether } from './benchmarks/large-txn.ts';
import { busyTree } from './flame/cpu-profile.ts';
import { flameGraph } from './flame/flame-graph.ts';
import { InProcessProfiler } from './flame/in-process-profiler.ts';
import { INSPECTABLE, NodeProfiler } from './flame/node-profiler.ts';
import { weightsTable } from './flame/weights-table.ts';
import { runLoad } from './measure/closed-load.ts';
import { warmUp } from './measure/warm-up.ts';
import { onInterrupt } from './on-interrupt.ts';
import { scriptFlags } from './script-flags.ts';
import { KvorumTickets } from './targets/kvorum-tickets.ts';
import { KvorumTarget, rolesIn } from './targets/kvorum.ts';
import { SecuredKvorum } from './targets/secured-kvorum.ts';
import { ticketAt } from './targets/tickets.ts';

const FIRST_PORT = 7851;
const KEYS = 10_000;
const TICKETS = 100_000;
/** Default concurrency of a job worker. */
const JOB_CONCURRENCY = 10;

const flags = scriptFlags('bench -- flame', {
  seconds: { type: 'string', default: '10' },
  inflight: { type: 'string', default: '256' },
  /** Number of clients that send the puts. Not supported with `--secured`. */
  connections: { type: 'string', default: '1' },
  op: { type: 'string', default: 'put' },
  /** Profiles nodes that encrypt all connections and enforce permissions. */
  secured: { type: 'boolean', default: false },
  /** Skips the warm-up, so that the profile includes V8's compiler. */
  cold: { type: 'boolean', default: false },
  out: { type: 'string', default: '.kvorum/flame' },
});
if (!['put', 'get', 'range', 'txn', 'job', 'insert', 'page'].includes(flags.op)) {
  console.error(`--op must be put, get, range, txn, job, insert or page, not ${flags.op}`);
  process.exit(2);
}
if (flags.secured && flags.connections !== '1') {
  console.error('--connections is not supported with --secured');
  process.exit(2);
}
const target = flags.secured
  ? await SecuredKvorum.create({ firstPort: FIRST_PORT, environment: INSPECTABLE })
  : await KvorumTarget.create({
      firstPort: FIRST_PORT,
      environment: INSPECTABLE,
      connections: Number(flags.connections),
    });
// Run the unbundled code, so that the profile can name the source files.
target.cluster.program = fileURLToPath(new URL('../cli/kvorum.ts', import.meta.url));
onInterrupt(() => target.stop());
try {
  await target.start();
  const profiles = await profile();
  await mkdir(flags.out, { recursive: true });
  for (const [name, profile] of Object.entries(profiles)) await write(name, profile);
  console.error(`profiles and flame graphs: ${flags.out}`);
} finally {
  await target.stop();
}

async function profile(): Promise<Readonly<Record<string, Profiler.Profile>>> {
  const inFlight = Number(flags.inflight);
  const operation = await operationOn(flags.op);
  await fill(target, { keys: KEYS });
  if (!flags.cold) {
    const rates = await warmUp(operation, inFlight);
    console.error(`warm-up, ${flags.op}s per second: ${rates.map((rate) => Math.round(rate)).join(', ')}`);
  }
  const { leader, follower } = await rolesIn(target.cluster);
  const attach = (id: number): Promise<NodeProfiler> => {
    const { directory } = target.cluster;
    return NodeProfiler.attach(directory.readProcess(id)?.pid ?? 0, directory.logPath(id));
  };
  const profilers = {
    leader: await attach(leader),
    follower: await attach(follower),
    client: new InProcessProfiler(),
  };
  await Promise.all(Object.values(profilers).map((each) => each.start()));
  const { perSecond } = await runLoad(operation, { inFlight, durationMs: Number(flags.seconds) * 1000 });
  console.error(`while sampled: ${Math.round(perSecond).toLocaleString('en')} ${flags.op}s per second`);
  await printStages(leader);
  const entries = Object.entries(profilers).map(async ([name, each]) => [name, await each.stop()] as const);
  return Object.fromEntries(await Promise.all(entries));
}

async function operationOn(op: string): Promise<(sequence: number) => Promise<void>> {
  switch (op) {
    case 'put':
      return (sequence) => target.put(keyOf(sequence, KEYS), VALUE);
    case 'get':
      return (sequence) => target.get(keyOf(sequence, KEYS));
    case 'txn':
      if (!(target instanceof KvorumTarget)) throw new Error('txn is not supported with secured nodes');
      return () => putTogether(target);
    case 'job':
      if (!(target instanceof KvorumTarget)) throw new Error('job is not supported with secured nodes');
      return (await startJobs(target, JOB_CONCURRENCY)).operation;
    case 'insert':
    case 'page': {
      if (!(target instanceof KvorumTarget)) throw new Error(`${op} is not supported with secured nodes`);
      const store = new KvorumTickets(target);
      await store.load(TICKETS);
      let next = TICKETS;
      return op === 'page' ? pagesOf(store, TICKETS) : () => store.insert(ticketAt(next++));
    }
    default:
      return async () => {
        await target.readAll('bench/');
      };
  }
}

/** Prints the leader's built-in histograms. They are always enabled, so they include the warm-up. */
async function printStages(leader: number): Promise<void> {
  const endpoint = target.cluster.addressOf(leader);
  const access = target instanceof SecuredKvorum ? target.access : {};
  await using client = connect(endpoint, access);
  const reports = await client.statusAll();
  const nodes = await readFromNodes<readonly StageReport[]>(client, reports, '/stages', { timeoutMs: 5_000 });
  const stages = nodes.flatMap((node) => ('body' in node && node.nodeId === leader ? node.body : []));
  const rows = stages.map(({ stage, count, p50Us, p99Us }) =>
    [stage.padEnd(10), ...[count, p50Us, p99Us].map((each) => String(Math.round(each)).padStart(9))].join(
      ' ',
    ),
  );
  console.log(
    `stages of a put on the leader\nSTAGE          COUNT    P50 µs    P99 µs\n${rows.join('\n')}\n`,
  );
}

async function write(name: string, profile: Profiler.Profile): Promise<void> {
  const title = `${name}: ${flags.secured ? 'secured ' : ''}${flags.op}, ${flags.inflight} in flight`;
  await writeFile(join(flags.out, `${name}.cpuprofile`), JSON.stringify(profile));
  await writeFile(join(flags.out, `${name}.svg`), flameGraph(title, busyTree(profile)));
  console.log(`${weightsTable(title, profile)}\n`);
}
