import { performance } from 'node:perf_hooks';
import type { Command } from 'commander';
import type { GatewayReport } from '../../../../src/apps/gateway/traffic/gateway-report.ts';
import { DEFAULT_DIRECTORY } from '../../../../src/client/default-endpoints.ts';
import { isObject } from '../../../../src/lib/base/is-object.ts';
import { retry, sleep } from '../../../../src/lib/process/retry.ts';
import { cleanEnvironmentValue, variableOf } from '../../../../src/lib/text/clean-environment-value.ts';
import { METRICS_PORT_HEADER, REPORT_PATH } from '../../../../src/service/gateway-views.ts';
import { context } from '../../../context.ts';
import { drawTables } from '../../../output/draw-tables.ts';
import { EXIT, EXIT_MEANINGS, exitStatusHelp } from '../../../output/exit-status.ts';
import { CommandFailure, notFound, reportFailure } from '../../../output/failure.ts';
import { printJson } from '../../../output/output.ts';
import { ratesBetween } from './traffic-rates.ts';
import { viewOf } from './traffic-tables.ts';

interface TopFlags {
  readonly url?: string;
  readonly once?: boolean;
  readonly json?: boolean;
}

const INTERVAL_MS = 1_000;
const RESPONSE_TIMEOUT_MS = 5_000;
const TLS_ADVICE =
  'Start the address with http://, which the same port also accepts, or set NODE_EXTRA_CA_CERTS to the CA.';

/** Adds `kvorum gateway top`, which shows the traffic of a gateway until Ctrl-C. */
export function addGatewayTopCommand(parent: Command): void {
  parent
    .command('top')
    .description('Show live requests, errors and latency by route and instance, and why instances are out')
    .option(
      '--url <address>',
      'address of the gateway (default: 127.0.0.1, on port KVORUM_GATEWAY_METRICS_PORT or else 8080)',
    )
    .option('--once', 'show one second, and exit')
    .option('--json')
    .addHelpText('after', `\n${exitStatusHelp(EXIT_MEANINGS)}`)
    .action(top);
}

async function top(flags: TopFlags): Promise<void> {
  const port = cleanEnvironmentValue(variableOf(context().env, 'KVORUM_GATEWAY_METRICS_PORT')) ?? 8080;
  const { once = false, json = false, url: address = `127.0.0.1:${port}` } = flags;
  // As in curl, an address without a scheme defaults to HTTP.
  const url = /^https?:\/\//i.test(address) ? address : `http://${address}`;
  let before = await read(url);
  let beforeMs = performance.now();
  let drawn = 0;
  for (;;) {
    await sleep(INTERVAL_MS);
    const after = await read(url).catch((error: unknown) => {
      if (once) throw error;
      reportFailure(error, { json, advice: 'This command resumes when the gateway responds again.' });
      drawn = 0;
      return waitUntilReachable(url);
    });
    const nowMs = performance.now();
    const seconds = (nowMs - beforeMs) / 1_000;
    const routes = ratesBetween(before, after, seconds, 'routes');
    const instances = ratesBetween(before, after, seconds, 'instances');
    before = after;
    beforeMs = nowMs;
    if (json) printJson({ ...after, routes, instances });
    else drawn = drawTables(viewOf(after, routes, instances), drawn);
    if (once) return;
  }
}

/** Polls until the gateway responds again, so that the display survives a gateway restart. */
async function waitUntilReachable(url: string): Promise<GatewayReport> {
  await sleep(INTERVAL_MS);
  return retry({ delayMs: INTERVAL_MS }, () => read(url));
}

async function read(url: string): Promise<GatewayReport> {
  let response: Response;
  try {
    const signal = AbortSignal.timeout(RESPONSE_TIMEOUT_MS);
    response = await fetch(await findReport(url, signal), { signal });
  } catch (error) {
    const { describeTlsFailure } = await import('../../../../src/lib/tls/describe-tls-failure.ts');
    const problem = describeTlsFailure(((error as Error).cause ?? error) as NodeJS.ErrnoException);
    if (problem !== undefined)
      throw new CommandFailure(
        'UNREACHABLE',
        EXIT.notReachable,
        `cannot query the gateway at ${url}: ${problem}`,
        TLS_ADVICE,
      );
    const { localGatewayAdvice } = await import('../../../connection/local-advice.ts');
    const advice =
      localGatewayAdvice(DEFAULT_DIRECTORY, url) ??
      'Start one with `npx kvorum gateway`, or name its address with --url.';
    throw new CommandFailure('UNREACHABLE', EXIT.notReachable, `no gateway responds at ${url}`, advice);
  }
  const report = response.ok ? await response.json().catch(() => undefined) : undefined;
  if (isReport(report)) return report;
  const advice =
    'Query the gateway directly, from its own network, not through another proxy. Unless it listens only on loopback, it needs a --metrics-port: use that port.';
  throw notFound(`${url} does not serve gateway traffic statistics`, advice);
}

/** Returns the URL of the report. A gateway on loopback names its metrics port, which may change with each start. */
async function findReport(url: string, signal: AbortSignal): Promise<URL> {
  const { headers } = await fetch(new URL('/livez', url), { method: 'HEAD', redirect: 'manual', signal });
  const port = headers.get(METRICS_PORT_HEADER) ?? '';
  const origin = /^\d{1,5}$/.test(port) ? `http://${new URL(url).hostname}:${port}` : url;
  return new URL(REPORT_PATH, origin);
}

/** Whether a response is a gateway report. Some other web server could be listening at the address. */
function isReport(value: unknown): value is GatewayReport {
  return isObject(value) && 'routes' in value && 'states' in value;
}
