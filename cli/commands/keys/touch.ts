import type { Command } from 'commander';
import { toKey } from '../../../src/client/bytes.ts';
import { durationText } from '../../../src/lib/text/duration.ts';
import { dataCommand, type DataFlags, onCluster } from '../../connection/data-command.ts';
import { parseTime, parseWhole } from '../../input/parsers.ts';
import { noKey } from '../../output/failure.ts';
import { printDone } from '../../output/output.ts';
import { ifUnchanged } from '../../shared/if-unchanged.ts';

interface TouchFlags extends DataFlags {
  /** Time to live, in ms. */
  readonly ttl: number;
  readonly ifRev?: number;
}

/** Adds `kvorum touch`, which gives a key a new time to live. */
export function addTouchCommand(parent: Command): void {
  const command = dataCommand(parent, 'touch <key>', 'Set a new TTL for a key, and change nothing else', [
    'npx kvorum touch code/ada --ttl 5m',
  ])
    .requiredOption('--ttl <time>', 'time until the key expires, such as 30s or 5m', parseTime)
    .option('--if-rev <revision>', 'only if the key was last changed at this revision', parseWhole);
  onCluster(command, async (cli, key: string, flags: TouchFlags) => {
    const { ttl: ttlMs, ifRev } = flags;
    const exists =
      ifRev === undefined
        ? await cli.client.kv.touch(key, { ttlMs, ...cli.call })
        : (await ifUnchanged(cli, ifRev, { kind: 'touch', key: toKey(key), ttlMs })).exists;
    if (!exists) throw noKey(key);
    printDone(flags, { key, leftMs: ttlMs }, `${key} expires in ${durationText(ttlMs)}`);
  });
}
