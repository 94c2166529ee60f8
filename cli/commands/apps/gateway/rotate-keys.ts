import type { Command } from 'commander';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import { RENEWAL_MS } from '../../../../src/service/shared-keys.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { checkDryRun } from '../../../connection/run-change.ts';
import { addConfirmFlags, announceAndConfirm, type ConfirmFlags } from '../../../input/confirm.ts';
import { note, printJson, printWarning } from '../../../output/output.ts';
import { addressOf } from '../service/address.ts';

const HELP = `
Gateways and services keep running. The command adds new keys, waits up to 35 s until the gateways sign with them,
and then retires the old ones. If it is interrupted, run it again.`;

/** Adds `kvorum gateway rotate-keys`, which replaces the signing keys after a leak. */
export function addRotateKeysCommand(parent: Command): void {
  const command = dataCommand(parent, 'rotate-keys', "Replace the keys that sign callers' identities", [
    'npx kvorum gateway rotate-keys',
  ]).addHelpText('after', HELP);
  onCluster(addConfirmFlags(command), async (cli, flags: DataFlags & ConfirmFlags) => {
    const gone = [
      "identities signed with the gateways' current keys",
      'sticky sessions: their clients may reach another instance',
    ];
    const { addSigningKeys, replaceSigningKeys } =
      await import('../../../../src/apps/gateway/guards/replace-signing-keys.ts');
    await checkDryRun(cli, flags, ({ client, call }) => addSigningKeys(client, call));
    if (!(await announceAndConfirm(flags, { question: 'Replace the signing keys?', gone }))) return;
    if (flags.json !== true) note('Waiting until the gateways sign with the new keys…');
    const unconfirmed = (await replaceSigningKeys(cli.client, cli.call)).map(addressOf);
    const retiredMs = Date.now();
    const refusedMs = retiredMs + RENEWAL_MS;
    if (flags.json === true)
      return printJson({
        retiredAt: new Date(retiredMs).toISOString(),
        refusedAt: new Date(refusedMs).toISOString(),
        unconfirmed,
      });
    for (const address of unconfirmed)
      printWarning(`the gateway at ${address} has not confirmed the switch: it is down or cut off`);
    note(`The old keys were retired at ${formatTimestamp(retiredMs)}.`);
    note(`Services that reach the cluster refuse them by ${formatTimestamp(refusedMs)}.`);
  });
}
