import { join, resolve } from 'node:path';
import { type Command, Option } from 'commander';
import type { Gateway } from '../../../../src/apps/gateway/serve-gateway.ts';
import type { SettingsSource } from '../../../../src/apps/gateway/settings-source.ts';
import { settingsWarnings } from '../../../../src/apps/gateway/settings/settings-warnings.ts';
import { isDenied } from '../../../../src/client/connections/refused-client.ts';
import { DEFAULT_DIRECTORY } from '../../../../src/client/default-endpoints.ts';
import { errorMessage, errorStack } from '../../../../src/lib/base/errors.ts';
import { nearestWord } from '../../../../src/lib/base/nearest-word.ts';
import { readRelease } from '../../../../src/lib/process/release.ts';
import { parseListenHost } from '../../../../src/lib/process/wildcard-address.ts';
import { dashboardOptions } from '../../../connection/dashboard-options.ts';
import { dataCommand, type DataFlags, withClient } from '../../../connection/data-command.ts';
import {
  type TrustedNetworkFlags,
  trustedNetworkOption,
} from '../../../connection/trusted-network-option.ts';
import { context } from '../../../context.ts';
import { bindEnvironmentVariables } from '../../../input/bind-environment-variables.ts';
import { parseListenPort, parsePause, parseTime, timeOption, wholeParser } from '../../../input/parsers.ts';
import { note, printJson } from '../../../output/output.ts';

interface StartFlags extends DataFlags, TrustedNetworkFlags {
  readonly port: number;
  readonly httpPort?: number;
  readonly metricsPort?: number;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly host: string;
  readonly settings?: string;
  readonly keep: string;
  readonly log: 'all' | 'errors' | 'off';
  readonly notice: number;
  readonly responseTimeout: number;
  readonly maxConnections: number;
}

const HELP = `
Without --settings, the gateway uses the configuration in the store, and serves the shop until there is one.`;

const LONG_FORM =
  'gateway: this is short for `npx kvorum gateway start`; `npx kvorum gateway --help` lists the other commands';

const POLL_INTERVAL_MS = 1_000;

/** Adds `kvorum gateway start`, which also runs as `kvorum gateway`. It serves until it receives a stop signal. */
export function addGatewayStartCommand(parent: Command): void {
  const examples = [
    'npx kvorum gateway',
    'npx kvorum gateway --host 0.0.0.0 --port 80 --settings gateway.yaml',
    'npx kvorum gateway --host 0.0.0.0 --port 443 --http-port 80 --tls-cert shop.pem --tls-key shop-key.pem',
  ];
  const command = dataCommand(
    parent,
    'start',
    'Start a gateway, which routes requests to services',
    examples,
    {
      isDefault: true,
    },
  )
    .option('--port <port>', 'port to listen on; 0 picks a free one', parseListenPort, 8_080)
    .option(
      '--http-port <port>',
      'additional port, such as 80 next to 443, for clients that start with plain HTTP',
      parseListenPort,
    )
    .option('--tls-cert <file>', 'certificate for HTTPS; reloaded when it changes')
    .option('--tls-key <file>', 'its private key')
    .option(
      '--metrics-port <port>',
      'serve /metrics, `gateway top` and the dashboard on this port (default: a free one on loopback, and otherwise none)',
      parseListenPort,
    )
    .option('--host <host>', 'address to listen on; 0.0.0.0 for all', parseListenHost, '127.0.0.1')
    .option('--settings <file>', 'file with the routes; reloaded when it changes')
    .option(
      '--keep <file>',
      'file that caches the last configuration, to start without the store',
      join(DEFAULT_DIRECTORY, 'gateway-settings.json'),
    )
    .addOption(
      new Option('--log <requests>', 'which requests to log as JSON lines on stdout')
        .choices(['all', 'errors', 'off'])
        .default('all'),
    )
    .addOption(
      timeOption('--notice <time>', 'delay between announcing shutdown and stopping', {
        parse: parsePause,
        usual: '5s',
      }),
    )
    .addOption(
      timeOption('--response-timeout <time>', 'timeout of routes that set none', {
        parse: parseTime,
        usual: '15s',
      }),
    )
    .option(
      '--max-connections <count>',
      'maximum number of client connections',
      wholeParser(1, 10_000_000),
      50_000,
    )
    .addOption(trustedNetworkOption('show the dashboard to other hosts while authentication is off'))
    .addHelpText('after', HELP)
    .allowExcessArguments()
    .action((flags: StartFlags, command: Command) => {
      rejectUnknownSubcommand(command);
      if (flags.json !== true && command.parent?.args[0] !== 'start') note(LONG_FORM);
      return start(flags);
    });
  bindEnvironmentVariables(command, 'KVORUM_GATEWAY_');
}

/** Rejects a mistyped subcommand. Because `start` is the default subcommand, it receives the typo as an argument. */
function rejectUnknownSubcommand(command: Command): void {
  const [word] = command.args;
  if (word === undefined) return;
  const known = command.parent?.commands.map((each) => each.name()) ?? [];
  const nearest = nearestWord(word, known);
  const help =
    nearest === undefined ? `Available commands: ${known.join(', ')}.` : `(Did you mean ${nearest}?)`;
  command.error(`error: unknown command '${word}'\n${help}`);
}

async function start(flags: StartFlags): Promise<void> {
  const { host, port, httpPort, metricsPort, tlsCert, tlsKey } = flags;
  const { notice, json = false, log, settings: file } = flags;
  // Resolve the path now, because the gateway's working directory may be replaced later.
  const keep = resolve(flags.keep);
  // Imported lazily, so that client-only commands start faster.
  const { serveGateway } = await import('../../../../src/apps/gateway/serve-gateway.ts');
  const { createGuard } = await import('../../../../src/apps/gateway/guards/create-guard.ts');
  const { followSettings } = await import('../../../../src/apps/gateway/settings/follow-settings.ts');
  const { followSettingsFile } =
    await import('../../../../src/apps/gateway/settings/follow-settings-file.ts');
  const { Dashboard } = await import('../../../../src/apps/dashboard/dashboard.ts');
  const { Tracer } = await import('../../../../src/service/tracing/tracer.ts');
  note(`gateway: release ${readRelease()}`);
  const reporter = new GatewayEventReporter();
  // The reporter replaces the client's own warning of an outage.
  await withClient(
    { ...flags, server: { name: 'kvorum-gateway', onConnection: () => undefined } },
    async ({ client }) => {
      const beside = (what: string): string => keep.replace(/(\.json)?$/, `-${what}.json`);
      const settings = await (file === undefined
        ? followSettings(client, { keep, keepInstances: beside('instances') })
        : followSettingsFile(file));
      const guard = createGuard({
        client,
        settings,
        keep: beside('keys'),
        onProblem: note,
      });
      guard.prepare();
      settings.onChange(() => guard.prepare());
      const gateway = await serveGateway({
        client,
        settings,
        guard,
        stickyCookies: guard.stickyCookies,
        guardMetrics: () => guard.metrics,
        guardProblems: () => guard.problems,
        host,
        port,
        ...(httpPort !== undefined && { httpPort }),
        ...(metricsPort !== undefined && { metricsPort }),
        ...((tlsCert ?? tlsKey) !== undefined && { certificate: { cert: tlsCert, key: tlsKey } }),
        onCertificateFault: note,
        onWait: note,
        trustedNetwork: flags.trustedNetwork,
        ...(log !== 'off' && { log: context().stdout, logsErrorsOnly: log === 'errors' }),
        page: new Dashboard(await dashboardOptions(flags)),
        tracer: Tracer.ofEnvironment(note),
        keep: beside('instances'),
        keepCertificates: beside('certificates'),
        keepRevocations: beside('revocations'),
        limits: { noticeMs: notice, responseMs: flags.responseTimeout, connectionsMax: flags.maxConnections },
        onBug: (error, requestId) => note(`request ${requestId} failed: ${errorStack(error)}`),
      });
      if (json) printJson({ url: gateway.url, metricsUrl: gateway.metricsUrl });
      else printAddresses(gateway, settings);
      reporter.follow(gateway, settings, file);
      await gateway.closed;
      guard.close();
      settings.close();
    },
  );
  reporter.close();
}

function printAddresses({ url, metricsUrl }: Gateway, { isUnknown, table }: SettingsSource): void {
  if (metricsUrl !== undefined)
    note(`gateway: metrics at ${metricsUrl}/metrics, and the dashboard at ${metricsUrl}/_kvorum/`);
  note(`gateway: ${isUnknown ? 'waiting for its configuration' : `${table.routes.length} routes`} on ${url}`);
}

/** Reports the events of a running gateway on stderr: new configurations, rejected configurations and store outages. */
class GatewayEventReporter {
  #store: 'available' | 'denied' | 'unavailable' = 'available';
  #problem: string | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** @param file - the configuration file, if the configuration does not come from the store */
  follow(gateway: Gateway, settings: SettingsSource, file: string | undefined): void {
    const warn = (): void =>
      settingsWarnings(settings.table).forEach((warning) => note(`gateway: ${warning}`));
    warn();
    settings.onChange(() => {
      const { revision, routes } = settings.table;
      const source = file === undefined ? `revision ${revision}` : file;
      note(`gateway: now using ${source}, with ${routes.length} routes`);
      warn();
    });
    this.#timer = setInterval(() => this.#poll(settings, gateway.storeProblem()), POLL_INTERVAL_MS);
    this.#timer.unref();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #poll({ problem, isUnknown, isDenied: areKeysRefused }: SettingsSource, failure: unknown): void {
    if (problem !== undefined && problem !== this.#problem)
      note(
        isUnknown
          ? `gateway: responding with 503, since it has no configuration. ${problem}`
          : `gateway: keeping the current configuration${areKeysRefused ? ' without its API keys' : ''}, since the newest cannot be applied. ${problem}`,
      );
    this.#problem = problem;
    const store = failure === undefined ? 'available' : isDenied(failure) ? 'denied' : 'unavailable';
    if (store === this.#store) return;
    this.#store = store;
    const meanwhile = isUnknown ? 'responding with 503' : 'using the last known instances and configuration';
    if (store === 'available') note('gateway: the store is available again');
    else if (store === 'denied')
      note(`gateway: the store refuses its registration (${errorMessage(failure)})`);
    else note(`gateway: the store is unavailable (${errorMessage(failure)}); ${meanwhile}`);
  }
}
