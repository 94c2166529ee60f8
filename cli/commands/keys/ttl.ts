import type { Command } from 'commander';
import { formatLeaseId } from '../../../src/client/lease/lease-id.ts';
import { SECOND_MS } from '../../../src/lib/base/time-units.ts';
import { dataCommand, type DataFlags, onCluster } from '../../connection/data-command.ts';
import { noKey } from '../../output/failure.ts';
import { note, printResult } from '../../output/output.ts';

/** Adds `kvorum ttl`, which prints the remaining time to live of a key. Like Redis, it prints -1 for a key without one. */
export function addTtlCommand(parent: Command): void {
  const command = dataCommand(parent, 'ttl <key>', 'Print the seconds until a key expires, or -1 for never', [
    'npx kvorum ttl code/ada',
    'npx kvorum ttl code/ada --json     # in milliseconds, with the lease',
  ]);
  onCluster(command, async ({ client, call }, key: string, flags: DataFlags) => {
    const time = await client.kv.timeToLive(key, call);
    if (time === undefined) throw noKey(key);
    const { leftMs } = time;
    const lease = time.lease === undefined ? undefined : formatLeaseId(time.lease);
    printResult(
      flags,
      { key, leftMs, lease },
      String(leftMs === undefined ? -1 : Math.ceil(leftMs / SECOND_MS)),
    );
    if (lease !== undefined && flags.json !== true) note(`unless the lease ${lease} is renewed`);
  });
}
