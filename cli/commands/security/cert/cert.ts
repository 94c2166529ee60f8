import { randomBytes } from 'node:crypto';
import { type Command, Option } from 'commander';
import { accepted } from '../../../connection/auth-refusal.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { runChange } from '../../../connection/run-change.ts';
import { addConfirmFlags, type ConfirmFlags } from '../../../input/confirm.ts';
import { collect, parseWhole } from '../../../input/parsers.ts';
import { note, printDone } from '../../../output/output.ts';
import { signs } from '../../../output/signs.ts';
import { addShowCertCommand } from './show.ts';
import {
  certCommand,
  type CertFlags,
  issueCommand,
  type IssueFlags,
  issueFrom,
  writeCertificate,
} from './write-certificate.ts';

/** Adds `kvorum cert`, the commands that issue and inspect TLS certificates. */
export function addCertCommand(program: Command): void {
  const cert = program.command('cert').description('Create and inspect TLS certificates');
  addCaCommand(cert);
  addNodeCertCommand(cert);
  addClientCertCommand(cert);
  addServerCertCommand(cert);
  addShowCertCommand(cert);
  addRevokeCertCommand(cert);
}

/** Adds `kvorum cert revoke`, which revokes a user's existing certificates, for example after one is lost. */
function addRevokeCertCommand(parent: Command): void {
  const command = dataCommand(parent, 'revoke <user>', 'Revoke all certificates issued to a user so far', [
    'npx kvorum cert revoke ann',
  ]);
  addConfirmFlags(command);
  onCluster(command, async (cli, user: string, flags: DataFlags & ConfirmFlags) => {
    const gone = [
      `every certificate issued to ${user} so far, on all hosts; clients that use one lose access`,
    ];
    await runChange(cli, flags, {
      look: () => ({ question: 'Revoke them?', gone }),
      change: async ({ client, call }) => accepted(await client.auth.revokeCertificates(user, call)),
      report: async () => {
        if ((await cli.client.auth.user(user, cli.call)) === undefined)
          note(`there is currently no user ${user}`);
        printDone(flags, { revoked: user }, `revoked all certificates of ${user}: create a new one`);
      },
    });
  });
}

interface CaFlags extends CertFlags {
  readonly name?: string;
}

/** Adds `kvorum cert ca`, which creates a CA: the certificate and key that sign all other certificates. */
function addCaCommand(parent: Command): void {
  certCommand(parent, 'ca', 'Create a CA, which signs all other certificates', {
    examples: ['npx kvorum cert ca', 'npx kvorum cert ca --name "Example CA" --out ca-2'],
    usualDays: 3650,
  })
    .option('--name <name>', 'display name; must differ from earlier CAs (default: generated)')
    .action(async (flags: CaFlags) => {
      const files = await writeCertificate(flags, 'ca', async () => {
        const { createAuthority } = await import('../../../../src/lib/x509/issue-certificate.ts');
        const { name = `Kvorum CA ${randomBytes(4).toString('hex')}`, days } = flags;
        return createAuthority({ name, days });
      });
      if (flags.json === true) return;
      note(`Every node and client needs ${files.cert}.`);
      note(`Keep ${files.key} secret: its holder can impersonate any node or user.`);
      note(
        `Next, for the first node: npx kvorum node ${signs().ellipsis} --tls-ca ${files.cert} --ca-key ${files.key}`,
      );
      note('Then `npx kvorum member invite` admits the others.');
    });
}

interface NodeCertFlags extends IssueFlags {
  readonly clusterId: string;
  readonly host?: readonly string[];
}

function addNodeCertCommand(parent: Command): void {
  issueCommand(parent, 'node', 'Create a certificate for a node', [
    'npx kvorum cert node 1 --cluster-id demo',
    'npx kvorum cert node 2 --cluster-id demo --host 10.0.0.2 --host kv2.example.org',
  ])
    .argument('<id>', 'id of the node', parseWhole)
    .addOption(
      new Option('--cluster-id <name>', 'name of the cluster').env('KVORUM_CLUSTER_ID').makeOptionMandatory(),
    )
    .option(
      '--host <host>',
      'host name or IP address for clients that verify it, such as curl; may be given more than once',
      collect,
    )
    .action(async (nodeId: number, flags: NodeCertFlags) => {
      const { clusterId, host = [] } = flags;
      const identity = { kind: 'member', clusterId, nodeId } as const;
      const files = await issueFrom(flags, `node-${nodeId}`, { identity, hosts: host });
      if (flags.json === true) return;
      note(
        `Next: npx kvorum node ${signs().ellipsis} --tls-ca ${flags.ca} --tls-cert ${files.cert} --tls-key ${files.key}`,
      );
    });
}

/** Adds `kvorum cert client`, which issues a client certificate for a user or an application. */
function addClientCertCommand(parent: Command): void {
  issueCommand(parent, 'client', 'Create a client certificate for a user or an application', [
    'npx kvorum cert client ann',
    'npx kvorum cert client billing --days 90',
  ])
    .argument('<name>', 'name of the user')
    .action(async (text: string, flags: IssueFlags) => {
      const name = text.normalize('NFC');
      const files = await issueFrom(flags, name, { identity: { kind: 'user', name } });
      if (flags.json === true) return;
      note(`Next: npx kvorum status --ca ${flags.ca} --cert ${files.cert} --key ${files.key}`);
    });
}

/** Adds `kvorum cert server`, which issues a server certificate for a gateway, a shop or a service. */
function addServerCertCommand(parent: Command): void {
  issueCommand(parent, 'server', 'Create a certificate for a gateway, a shop or a service', [
    'npx kvorum cert server shop.example.org',
    "npx kvorum cert server '*.example.org' example.org 10.0.0.9",
  ])
    .argument('<hosts...>', 'host names and IP addresses by which clients reach it')
    .action(async (hosts: readonly string[], flags: IssueFlags) => {
      const files = await issueFrom(flags, hosts[0] ?? '', { hosts });
      if (flags.json === true) return;
      note(`Next: npx kvorum gateway ${signs().ellipsis} --tls-cert ${files.cert} --tls-key ${files.key}`);
      note(`Its clients must trust ${flags.ca}.`);
    });
}
