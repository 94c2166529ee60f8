import type { Command } from 'commander';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { dashboardOptions } from '../../connection/dashboard-options.ts';
import { dataCommand, type DataFlags } from '../../connection/data-command.ts';
import { noteLoginTarget } from '../../connection/note-login-target.ts';
import { type TrustedNetworkFlags, trustedNetworkOption } from '../../connection/trusted-network-option.ts';
import { bindEnvironmentVariables } from '../../input/bind-environment-variables.ts';
import { collect, parseListenPort } from '../../input/parsers.ts';
import { note, print, printJson } from '../../output/output.ts';

interface DashboardFlags extends DataFlags, TrustedNetworkFlags {
  readonly port: number;
  readonly host: string;
  readonly allowHost?: readonly string[];
  readonly tlsCert?: string;
  readonly tlsKey?: string;
}

export const DASHBOARD_PORT = 7_490;

const HELP = `
With authentication off, it serves only browsers on this host. With it on, each viewer logs in as a user of the
cluster, and has the permissions of that user's roles. Each change shows its command first.`;

/** Adds `kvorum dashboard`, which serves a page about the cluster until it receives a signal. */
export function addDashboardCommand(program: Command): void {
  const command = dataCommand(program, 'dashboard', 'Show nodes and services in a browser', [
    'npx kvorum dashboard',
    'npx kvorum dashboard --port 8000 --endpoints 10.0.0.1:7401',
    'npx kvorum dashboard --host 0.0.0.0 --tls-cert dashboard.pem --tls-key dashboard-key.pem',
  ])
    .option('--port <port>', 'port to listen on; 0 picks a free one', parseListenPort, DASHBOARD_PORT)
    .option('--host <host>', 'address to listen on', '127.0.0.1')
    .option('--allow-host <name>', 'host name at which browsers reach it, besides localhost', collect)
    .option('--tls-cert <file>', 'certificate for HTTPS; reloaded when it changes')
    .option('--tls-key <file>', 'its private key')
    .addOption(trustedNetworkOption())
    .addHelpText('after', HELP)
    .action(serve);
  bindEnvironmentVariables(command, 'KVORUM_DASHBOARD_');
}

async function serve(flags: DashboardFlags): Promise<void> {
  noteLoginTarget(flags);
  const { host, port, tlsCert: cert, tlsKey: key, json = false } = flags;
  const { pageUrl, serveDashboard } = await import('../../../src/apps/dashboard/serve-dashboard.ts');
  const { url, closed } = await serveDashboard({
    ...(await dashboardOptions(flags)),
    names: flags.allowHost,
    host,
    port,
    ...((cert ?? key) !== undefined && { certificate: { cert, key } }),
    onCertificateFault: note,
    onWait: note,
  }).catch((error: unknown) => {
    if (!(error instanceof StoreError) || error.code !== 'PORT_IN_USE') throw error;
    const running = pageUrl(cert === undefined ? 'http' : 'https', { address: host, port });
    const advice = `If \`npx kvorum dev\` or another dashboard is running, open ${running} in a browser. Otherwise choose another port with --port.`;
    throw new StoreError(error.code, error.message, { advice, cause: error });
  });
  if (json) printJson({ url });
  else print(`dashboard: open ${url} in a browser`);
  await closed;
}
