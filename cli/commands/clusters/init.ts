import { isAbsolute, join } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { type Command, InvalidArgumentError } from 'commander';
import { ADMIN_USER, PASSWORD_FILE } from '../../../cluster/site/site-authentication.ts';
import type { SiteChoices } from '../../../cluster/site/site-files.ts';
import { OperationError } from '../../../src/lib/base/operation-error.ts';
import { systemCode } from '../../../src/lib/files/disk-error.ts';
import { isS3Address } from '../../../src/lib/text/s3-address.ts';
import { splitList } from '../../../src/lib/text/split-list.ts';
import { hostOf, parseHosts } from '../../../src/operations/node/hosts.ts';
import { context } from '../../context.ts';
import { promptUser } from '../../input/prompt-user.ts';
import { EXIT } from '../../output/exit-status.ts';
import { badUsage, CommandFailure } from '../../output/failure.ts';
import { addExamples } from '../../output/help-page.ts';
import { note, print, printJson } from '../../output/output.ts';
import { parseServiceName } from '../../shared/parse-service-name.ts';

interface InitFlags {
  readonly hosts?: string;
  readonly names?: string;
  readonly backups?: string;
  readonly clusterId: string;
  readonly gateway: boolean;
  readonly shop: boolean;
  readonly service?: string;
  readonly health?: string;
  readonly out: string;
  readonly json?: boolean;
}

/** Single-host setup: three nodes, so that the cluster survives the crash of one. */
const ONE_HOST = '127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403';

const EXAMPLES =
  'It prompts for any of the first three flags that is missing. With --no-gateway, --names is optional.';

/** Adds `kvorum init`, which generates all files that the hosts of a site need. */
export function addInitCommand(program: Command): void {
  addExamples(
    program
      .command('init')
      .description("Generate a site's configuration and certificates")
      .option('--hosts <list>', 'names or addresses of the hosts; "this" for three nodes on this host')
      .option('--names <list>', 'host names at which clients reach the gateways; "" for none')
      .option(
        '--backups <folder>',
        'backup directory on each host, such as a mounted disk, or an S3 address; "" for none',
      )
      .option(
        '--service <name>',
        'run your service on every host, with a route and a least-privilege role',
        parseServiceName,
      )
      .option(
        '--health <path>',
        'health check path of that service, which must respond with 2xx (default: /)',
        parseHealth,
      )
      .option('--no-gateway', 'run only the store: neither a gateway nor the shop')
      .option('--no-shop', 'do not serve the built-in shop')
      .option('--cluster-id <name>', 'name of the cluster', 'site')
      .option('--out <folder>', 'new directory for the files', 'kvorum-site')
      .option('--json'),
    [
      'npx kvorum init',
      'npx kvorum init --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --no-gateway --backups /mnt/backups',
      'npx kvorum init --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --names app.example.org --backups /mnt/backups',
      'npx kvorum init --service tasks --no-shop',
    ],
    EXAMPLES,
  ).action(async (flags: InitFlags) => {
    const { json = false, out } = flags;
    const choices = await readChoices(flags);
    const files = await writeSite(choices, out);
    if (json) printJson({ files });
    else printNextSteps(files, choices, out);
  });
}

/** Parses a path that YAML reads as plain text. */
function parseHealth(path: string): string {
  if (!/^[\w/.~%?&=+,;:@-]*$/.test(path) || /:(\/\/|$)/.test(path))
    throw new InvalidArgumentError('It must be a percent-encoded path, such as /healthz.');
  return path.startsWith('/') ? path : `/${path}`;
}

async function readChoices(flags: InitFlags): Promise<SiteChoices> {
  const { hosts, backups, clusterId, gateway, shop, service, health } = flags;
  const names = gateway ? flags.names : (flags.names ?? '');
  if (health !== undefined && service === undefined) throw badUsage('--health needs --service');
  const terminal = context().stdin.isTTY
    ? createInterface({ input: context().stdin, output: context().stderr })
    : undefined;
  if (terminal === undefined) requireFlags({ '--hosts': hosts, '--names': names, '--backups': backups });
  terminal?.on('SIGINT', () => context().exit(130));
  const ask = async (given: string | undefined, question: string): Promise<string> => {
    if (given !== undefined) return given.trim();
    const reply = terminal && (await promptUser(terminal, question));
    if (reply === undefined) throw new CommandFailure('ABORTED', EXIT.interrupted, 'no file was written');
    return reply.trim();
  };
  try {
    const machines = await ask(hosts, 'Which hosts? Addresses or names, or Enter for this host only: ');
    const called = await ask(names, 'Which host names will clients use, such as app.example.org? ');
    const directory = await ask(backups, 'Which directory should hold backups, such as /mnt/backups? ');
    if (directory !== '' && !isAbsolute(directory) && !isS3Address(directory))
      throw badUsage(
        `--backups ${directory}: give an absolute path, such as /mnt/backups, or s3://BUCKET/PREFIX; for other destinations, see \`backup run --help\``,
      );
    return {
      clusterId,
      gateway,
      shop: shop && gateway,
      service,
      health: health ?? '/',
      hosts: parse(['', 'this'].includes(machines) ? ONE_HOST : machines),
      names: splitList(called),
      backups: directory === '' ? undefined : directory,
    };
  } finally {
    terminal?.close();
  }
}

/** @throws CommandFailure BAD_USAGE that names all flags without a value */
function requireFlags(values: Readonly<Record<string, string | undefined>>): void {
  const missing = Object.keys(values).filter((flag) => values[flag] === undefined);
  if (missing.length === 0) return;
  const flags = `${new Intl.ListFormat('en-GB').format(missing)} ${missing.length === 1 ? 'is' : 'are'}`;
  const hint = missing.includes('--names') ? '; for the store alone, --no-gateway replaces --names' : '';
  throw badUsage(`without a terminal, ${flags} required${hint}`);
}

function parse(hosts: string): readonly string[] {
  try {
    return parseHosts(hosts);
  } catch (error) {
    if (error instanceof OperationError) throw badUsage(`--hosts ${hosts}: ${error.message}`);
    throw error;
  }
}

/**
 * Writes the files of a new deployment into the directory `out`, and returns their paths. A repeated call with the same
 * choices completes an interrupted one.
 */
async function writeSite(choices: SiteChoices, out: string): Promise<readonly string[]> {
  const { siteFiles } = await import('../../../cluster/site/site-files.ts');
  const { writeNewFiles } = await import('../../../src/lib/files/new-files.ts');
  const { makeDirectory } = await import('../../../src/lib/files/persist-file.ts');
  const files = siteFiles(choices);
  try {
    makeDirectory(out, 0o700);
  } catch (error) {
    if (systemCode(error) !== 'EEXIST') throw error;
    throw badUsage(`--out ${out}: this is a file, and is never replaced; name a new directory`);
  }
  await writeNewFiles(
    files.map(({ name, ...file }) => ({ ...file, path: join(out, name) })),
    JSON.stringify(choices),
  );
  return files.map(({ name }) => join(out, name));
}

function printNextSteps(
  files: readonly string[],
  { hosts, gateway, service, health }: SiteChoices,
  out: string,
): void {
  for (const file of files) print(file);
  if (service !== undefined) {
    note(`\nEach host runs /srv/${service}/server.js; ${out}/kvorum.yaml has the command and its port.`);
    note(
      `An instance gets traffic only while ${health} responds with 2xx. Set \`health\` there for another path.`,
    );
  }
  const machines = [...new Set(hosts.map(hostOf))];
  if (machines.length > 1) {
    note(`\nCopy the directory to each host, for example: scp -r ${out} ${machines[1]}:`);
    note(`Then start each host: sudo sh ${out}/install.sh`);
  } else note(`\nStart it: sudo sh ${out}/install.sh`);
  note(`Log in: kvorum login ${ADMIN_USER} --password-file ${join(out, PASSWORD_FILE)}`);
  const routes = files.find((file) => file.endsWith('gateway.yaml'));
  if (routes !== undefined) note(`Add the routes: kvorum gateway apply ${routes}`);
  if (!gateway) note('See the cluster in a browser: kvorum dashboard');
  note(
    'The directory contains secret keys, which git ignores. Keep one copy in a safe place, and delete the others.',
  );
}
