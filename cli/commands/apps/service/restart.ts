import type { Command } from 'commander';
import type { HostResponse } from '../../../../cluster/restart/restart-messages.ts';
import { SERVICE_NAME, SERVICE_NAME_RULE } from '../../../../cluster/site/site-file.ts';
import { TIMER_MS_MAX } from '../../../../src/lib/base/cap-timer-delays.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { type CliContext, dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { parsePause, parseTime, timeOption } from '../../../input/parsers.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { badUsage, CommandFailure, notFound } from '../../../output/failure.ts';
import { note, printDone, printWarning } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';

interface RestartFlags extends DataFlags {
  readonly minHealthy: number;
  readonly wait: number;
  readonly skipUnreachable?: boolean;
}

const HELP = `
The service is an entry of \`services\` in kvorum.yaml. The restart stops with status 1 as soon as a new instance exits or
is not healthy in time. It needs read and write permission for kv:kvorum/restart/SERVICE/. To get the log of a failed instance,
it also needs to write cluster:auth and kv:kvorum/restart-logs/. Each host's "up" reads that prefix, and reads and writes
kv:kvorum/restart/, as the role gateway may. One restart per service runs at a time; Ctrl-C stops it after the current instance.`;

const HOST_ADVICE = 'Each host needs a running `kvorum up`, whose log names a missing permission.';

const PASSED = {
  path: 'is healthy',
  port: 'accepts connections',
  process: 'is running',
  unknown: 'has passed its checks',
} as const;

/** Adds `kvorum service restart`, a rolling restart of a service that `kvorum up` runs. */
export function addRestartCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'restart <service>',
    "Replace a site's instances of a service, one at a time",
    ['npx kvorum service restart search', 'npx kvorum service restart search --min-healthy 30s --wait 5m'],
  )
    .addOption(
      timeOption('--min-healthy <time>', 'how long a new instance must pass its health checks', {
        parse: parsePause,
        usual: '5s',
      }),
    )
    .addOption(
      timeOption('--wait <time>', 'how long to wait for that, from the start of the instance', {
        parse: parseTime,
        usual: '1m',
      }),
    )
    .option('--skip-unreachable', 'restart the other hosts even if some do not respond')
    .addHelpText('after', HELP);
  onCluster(command, restartService);
}

async function restartService(
  { client, call }: CliContext,
  service: string,
  flags: RestartFlags,
): Promise<void> {
  if (!SERVICE_NAME.test(service)) throw badUsage(`a service ${SERVICE_NAME_RULE}`);
  const criteria = { minHealthyMs: flags.minHealthy, waitMs: Math.min(flags.wait, TIMER_MS_MAX) };
  if (criteria.waitMs <= criteria.minHealthyMs) throw badUsage('--wait must be longer than --min-healthy');
  const { RollingRestart } = await import('../../../../cluster/restart/rolling-restart.ts');
  await using restart = await RollingRestart.begin(client, { service, criteria, call });
  const { hosts, missing } = await restart.findHosts();
  if (hosts.length === 0)
    throw notFound(`no host responds that has ${service} under \`services\` in its kvorum.yaml`, HOST_ADVICE);
  if (missing.length > 0) {
    const message = `no response from ${missing.join(', ')}`;
    const advice = `${HOST_ADVICE} --skip-unreachable restarts the other hosts.`;
    if (flags.skipUnreachable !== true)
      throw new CommandFailure(
        'HOST_UNREACHABLE',
        EXIT.notReachable,
        `${message}; nothing was restarted`,
        advice,
      );
    printWarning(`${message}, where ${service} is not restarted`);
  }
  const restarted: (Pick<HostResponse, 'host' | 'check'> & { readonly instances: number })[] = [];
  const total = (): number => restarted.reduce((sum, { instances }) => sum + instances, 0);
  for (const [at, host] of hosts.entries()) {
    const label = `[${at + 1}/${hosts.length}] ${printable(host.host)}`;
    note(`${label}: restarting ${service}`);
    const { replaced, check } = await restart.restartHost(host, (progress) =>
      note(`${label}: instance ${progress.replaced} ${PASSED[progress.check ?? 'unknown']}`),
    );
    restarted.push({ host: host.host, instances: replaced, check });
    const failed = await restart.findFailure();
    if (failed !== undefined) throw unhealthy(service, failed, total());
  }
  if (restarted.some(({ check }) => check === 'port'))
    note(
      `only the port was checked; to check responses too, give ${service} a \`health\` path in kvorum.yaml`,
    );
  const done = `restarted ${plural(total(), 'instance')} of ${service} on ${plural(hosts.length, 'host')}`;
  printDone(flags, { service, restarted, skipped: missing }, done);
}

function unhealthy(service: string, response: HostResponse, replaced: number): CommandFailure {
  const { state, failedHost, failure, log } = response;
  const host = failedHost ?? response.host;
  // Only the instance's own host can send its log.
  const withoutLog =
    state === 'failed' && failedHost === undefined
      ? 'Only an administrator gets its last log lines. `npx kvorum logs` on that host shows them too.'
      : '`npx kvorum logs` on that host shows its log.';
  const lines = log?.split('\n').map((line) => `  ${printable(line.replaceAll('\t', '  '))}`);
  const advice = [
    `The restart has stopped, with ${plural(replaced, 'instance')} replaced. Fix or roll back the release, and run this command again.`,
    lines === undefined
      ? withoutLog
      : log === ''
        ? 'It has printed nothing.'
        : `Its last log lines:\n${lines.join('\n')}`,
  ];
  const message = printable(`the new instance of ${service} on ${host} ${failure}`);
  return new CommandFailure(
    'INSTANCE_UNHEALTHY',
    EXIT.notFoundOrFalse,
    message,
    advice.join('\n'),
    'applied',
  );
}
