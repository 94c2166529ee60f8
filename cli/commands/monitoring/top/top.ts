import { performance } from 'node:perf_hooks';
import { type Command, Option } from 'commander';
import { evaluateCluster, noResponseError } from '../../../../src/client/cluster/evaluate-cluster.ts';
import {
  COST_GROUPINGS,
  COST_WINDOW_MS_MAX,
  type CostGrouping,
  DEFAULT_COST_QUERY,
  PREFIX_DEPTH_MAX,
} from '../../../../src/lib/metrics/node-costs.ts';
import { onAbort } from '../../../../src/lib/process/on-abort.ts';
import { sleep } from '../../../../src/lib/process/retry.ts';
import { abortWhenReplaced } from '../../../connection/abort-on-stop.ts';
import {
  dataCommand,
  type DataFlags,
  withClient,
  type CliContext,
} from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { timeParser, wholeParser } from '../../../input/parsers.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { drawTables } from '../../../output/draw-tables.ts';
import { printJson } from '../../../output/output.ts';

interface TopFlags extends DataFlags {
  readonly once?: boolean;
  readonly clients?: boolean;
  readonly by: CostGrouping;
  readonly last: number;
  readonly depth: number;
}

/** Minimum interval between readings, in ms. */
const INTERVAL_MS = 2_000;
/** Delay after a reading, as a multiple of the reading's duration. Large clusters take longer to read. */
const REST_FACTOR = 4;

const HELP = `
Rates, errors and latencies cover the last 30 seconds, and LAST HOUR plots the rate. BEHIND counts the committed log
entries that a node has not applied, and LIMITED the last hour's requests beyond a rate limit. OK IN 1 S is the share of
requests in the last hour that succeeded within a second. AVAILABLE is derived from the instances that responded.
WITH DEPENDENCIES is the availability of a request, which needs the service and all services that it calls.

With --clients, TIME is the share of a node's main thread, and LATENCY the time that a request spends in that node.
The clients of other users and their prefixes need the permission cluster:audit.`;

/** Adds `kvorum top`, which shows the traffic of the whole cluster until Ctrl-C. */
export function addTopCommand(program: Command): void {
  const command = dataCommand(program, 'top', "Show an hour of traffic, or who takes the nodes' time", [
    'npx kvorum top',
    'npx kvorum top --once --json',
    'npx kvorum top --clients --once',
    'npx kvorum top --clients --by prefix --depth 2 --last 5m --once',
  ])
    .option('--once', 'show the metrics once, and exit')
    .option('--clients', "show who takes each node's time")
    .addOption(
      new Option('--by <label>', 'group that time').choices(COST_GROUPINGS).default(DEFAULT_COST_QUERY.by),
    )
    .addOption(
      new Option('--last <duration>', 'show that time for this period, at most 5m')
        .argParser(timeParser({ plain: 's', min: 1_000, max: COST_WINDOW_MS_MAX }))
        .default(DEFAULT_COST_QUERY.windowMs, '10s'),
    )
    .option(
      '--depth <levels>',
      'show this many levels of a prefix',
      wholeParser(1, PREFIX_DEPTH_MAX),
      DEFAULT_COST_QUERY.depth,
    )
    .addHelpText('after', HELP)
    .action((flags: TopFlags) =>
      withClient(flags, async (cli) => {
        if (flags.clients !== true) return showTraffic(flags, cli);
        const { showClients } = await import('./show-clients.ts');
        return showClients(
          cli,
          { by: flags.by, windowMs: Math.round(flags.last), depth: flags.depth },
          flags,
        );
      }),
    );
  refuseIfUnused<TopFlags>(
    command,
    'without --clients',
    ['--by', '--last', '--depth'],
    (flags) => flags.clients !== true,
  );
}

async function showTraffic(
  { once = false, json = false }: TopFlags,
  { client, call, signal: interrupted }: CliContext,
): Promise<void> {
  const [{ ClusterView }, { DASHBOARD_LIMITS }, { MetricsCollector }, { viewOfCluster }] = await Promise.all([
    import('../../../../src/apps/dashboard/view/cluster-view.ts'),
    import('../../../../src/apps/dashboard/dashboard-limits.ts'),
    import('../../../../src/service/metrics/metrics-collector.ts'),
    import('./cluster-tables.ts'),
  ]);
  const state = evaluateCluster({ reports: await client.statusAll(call) });
  if (state.respondingCount === 0) throw noResponseError(state);
  const { signal } = abortWhenReplaced(client, interrupted);
  const aborted = new Promise<undefined>((resolve) => onAbort(signal, () => resolve(undefined)));
  const view = new ClusterView(client, DASHBOARD_LIMITS);
  const reader = new MetricsCollector(client);
  try {
    await Promise.race([view.untilKnown(call.timeoutMs), aborted]);
    for (let drawn = 0; !signal.aborted;) {
      const startMs = performance.now();
      const report = await Promise.race([reader.read(), aborted]);
      if (report === undefined) return;
      const { summary, nodes } = view;
      if (json) printJson({ summary: summary?.text, health: summary?.health, ...report });
      else
        drawn = drawTables(
          viewOfCluster(summary?.text ?? '', nodes, report, context().stdout.columns),
          drawn,
        );
      if (once) return;
      const restMs = Math.max(INTERVAL_MS, REST_FACTOR * (performance.now() - startMs));
      await sleep(restMs, { signal });
    }
  } finally {
    reader.close();
    await view.close();
  }
}
