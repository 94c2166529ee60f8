import { text } from 'node:stream/consumers';
import type { Command } from 'commander';
import { expectOk } from '../../../src/client/access/request-node.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { isSystemUser } from '../../../src/lib/base/is-system-user.ts';
import { formatTimestamp } from '../../../src/lib/text/timestamp.ts';
import type { Whoami } from '../../../src/node/auth/whoami-route.ts';
import { dataCommand, type DataFlags, onCluster, type CliContext } from '../../connection/data-command.ts';
import { note, print, printJson } from '../../output/output.ts';
import { AUTH_MODE_DESCRIPTIONS } from './auth/auth.ts';

const HELP = `
Only the name goes to standard output. The rest goes to standard error, or into the JSON with --json.`;

/** Adds `kvorum whoami`, which shows the identity under which the cluster authenticates the caller. */
export function addWhoamiCommand(parent: Command): void {
  const command = dataCommand(parent, 'whoami', 'Show which user you are authenticated as, and how', [
    'npx kvorum whoami',
    'npx kvorum whoami --token-file billing.token',
  ]).addHelpText('after', HELP);
  onCluster(command, async (cli, flags: DataFlags) => {
    const known = await fetchWhoami(cli);
    const { user, by, roles, mode, clusterId } = known;
    const endsAt = by === 'login' ? flags.target.login?.endsAt : undefined;
    if (flags.json === true) return printJson({ ...known, ...(endsAt !== undefined && { endsAt }) });
    print(user);
    note(`cluster  ${clusterId} at ${cli.client.endpoints.join(', ')}`);
    note(
      `by       ${CREDENTIAL_LABELS[by]}${endsAt === undefined ? '' : ` until ${formatTimestamp(Date.parse(endsAt))}`}`,
    );
    // A name that starts with `*` denotes a node, or an operator who can read a node's disk. Both have full access.
    const others = isSystemUser(user) ? 'none are needed: you have full access' : 'none';
    note(`roles    ${roles.join(', ') || others}`);
    note(`auth     ${mode}: ${AUTH_MODE_DESCRIPTIONS[mode]}`);
  });
}

const CREDENTIAL_LABELS: Readonly<Record<Whoami['by'], string>> = {
  login: 'a login',
  token: 'a token',
  certificate: 'a certificate',
  nothing: 'no login, token or certificate',
};

/** Asks the nodes for the caller's identity, one after another until one responds. Every node knows all users. */
async function fetchWhoami({ client, call }: CliContext): Promise<Whoami> {
  await client.ready(call);
  let failure: unknown;
  for (const endpoint of client.endpoints) {
    try {
      const request = { method: 'GET', path: '/whoami', signal: call.signal } as const;
      return JSON.parse(await text(await expectOk(await client.requestNode(endpoint, request)))) as Whoami;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      failure = error;
    }
  }
  throw failure;
}
