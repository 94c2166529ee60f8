import type { Command } from 'commander';
import { toKey } from '../../../src/client/bytes.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { dataCommand, type DataFlags, onCluster } from '../../connection/data-command.ts';
import { parseSigned, parseTime, parseWhole } from '../../input/parsers.ts';
import { EXIT } from '../../output/exit-status.ts';
import { CommandFailure } from '../../output/failure.ts';
import { printResult } from '../../output/output.ts';
import { IF_REV_HELP, ifUnchanged } from '../../shared/if-unchanged.ts';

interface AddFlags extends DataFlags {
  readonly by: number;
  readonly min?: number;
  readonly max?: number;
  readonly ttl?: number;
  readonly ifRev?: number;
}

/** Adds `kvorum add`, which increments a counter. */
export function addAddCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'add <key>',
    'Increment the counter at a key, and print its new value',
    [
      'npx kvorum add visits',
      'npx kvorum add stock/mug --by -2 --min 0',
      'npx kvorum add calls/ann --ttl 1m --max 100    # at most 100 per minute',
    ],
  )
    .alias('incr')
    .option('--by <number>', 'amount to add; may be negative', parseSigned, 1)
    .option('--min <number>', 'change nothing if the sum would be below this', parseSigned)
    .option('--max <number>', 'change nothing if the sum would be above this', parseSigned)
    .option('--ttl <time>', 'reset the counter to 0 after this time, such as 1m', parseTime)
    .option('--if-rev <revision>', IF_REV_HELP, parseWhole);
  onCluster(command, async (cli, key: string, { by, min, max, ttl, ifRev, ...flags }: AddFlags) => {
    const limits = { ...(min !== undefined && { min }), ...(max !== undefined && { max }) };
    const ends = ttl !== undefined && { endsAfterMs: ttl };
    const adding =
      ifRev === undefined
        ? cli.client.locks
            .counter(key)
            .add(by, { ...limits, ...(ttl !== undefined && { ttlMs: ttl }), ...cli.call })
        : ifUnchanged(cli, ifRev, { kind: 'add', key: toKey(key), by, ...limits, ...ends });
    const { value, changed } = await adding.catch((error: unknown) => {
      if (!(error instanceof StoreError) || error.reason !== 'no-number') throw error;
      const advice = 'Use another key, or set this one to a number with `npx kvorum put`.';
      throw new StoreError(error.code, `the value of ${JSON.stringify(key)} is not an integer`, { advice });
    });
    if (!changed) {
      const message = `${JSON.stringify(key)} is ${value}, and the sum would be beyond the limit; nothing was changed`;
      throw new CommandFailure('CONDITION_FALSE', EXIT.notFoundOrFalse, message);
    }
    printResult(flags, { key, value }, String(value));
  });
}
