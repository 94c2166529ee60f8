import { type Command, Option } from 'commander';
import type { Bytes } from '../../../src/client/bytes.ts';
import type { Client } from '../../../src/client/client.ts';
import type { PutOptions } from '../../../src/client/kv/key-types.ts';
import type { LeaseId } from '../../../src/client/lease/lease-id.ts';
import { op } from '../../../src/client/txn/operations.ts';
import { withoutUndefined } from '../../../src/lib/base/without-undefined.ts';
import { dataCommand, type DataFlags, onCluster } from '../../connection/data-command.ts';
import { parseTime, parseWhole } from '../../input/parsers.ts';
import { readValue } from '../../input/read-value.ts';
import { EXIT } from '../../output/exit-status.ts';
import { badUsage, conditionFalse, CommandFailure } from '../../output/failure.ts';
import { printResult } from '../../output/output.ts';
import { printPrevious } from '../../output/print-value.ts';
import { IF_REV_HELP } from '../../shared/if-unchanged.ts';
import { readMask } from '../../shared/mask-secrets.ts';
import { addIfLockedFlag, enclosingLockFence, type IfLockedFlag } from '../apps/lock/enclosing-lock.ts';
import { parseLeaseId } from './lease/lease-id.ts';

interface PutFlags extends DataFlags, IfLockedFlag {
  readonly ifRev?: number;
  /** Time to live, in ms. */
  readonly ttl?: number;
  readonly lease?: LeaseId;
  readonly keepTtl?: boolean;
  /** As in etcdctl: like `keepTtl`, but the key must exist. */
  readonly ignoreLease?: boolean;
  readonly previous?: boolean;
  readonly secret?: boolean;
}

const DESCRIPTION = `Set a key, and print the revision of the change.
The value - reads standard input, and @file reads a file. A value after -- is stored literally.`;

const STDIN_ADVICE = 'To read the value from standard input, write a dash: echo x | npx kvorum put KEY -';

/** Adds `kvorum put`, which sets a key. */
export function addPutCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'put <key> <value>',
    'Set a key, and print the revision of the change',
    [
      'npx kvorum put greeting hi',
      'npx kvorum put config @config.json',
      'date | npx kvorum put now -',
      'npx kvorum put author -- @ann              # stores @ann itself',
      'npx kvorum put greeting hi --if-rev 0      # only if the key does not exist',
      'npx kvorum put code 4711 --ttl 30s         # expires after 30 seconds',
    ],
  )
    .alias('set')
    .option('--if-rev <revision>', IF_REV_HELP, parseWhole)
    .option('--ttl <time>', 'delete the key after this time, such as 30s or 5m', parseTime)
    .option('--lease <id>', 'attach the key to this lease, so that they expire together', parseLeaseId)
    .option('--keep-ttl', "keep the key's current TTL or lease")
    .option('--secret', 'encrypt the value to the readers of its protected prefix')
    .option('--previous', 'print the value that the key had, instead of the revision')
    .addOption(new Option('--ignore-lease').implies({ keepTtl: true }).hideHelp())
    .description(DESCRIPTION);
  addIfLockedFlag(command);
  const { outputError } = command.configureOutput();
  command.configureOutput({
    outputError: (text, write) =>
      outputError?.(text.includes("argument 'value'") ? text + STDIN_ADVICE : text, write),
  });
  onCluster(command, async ({ client, call }, key: string, word: string, flags: PutFlags) => {
    const given = await readValue(word);
    const mask = flags.previous === true ? await readMask(client, call) : undefined;
    const options = {
      ...call,
      ...expiryOptionsOf(flags),
      ...enclosingLockFence(flags),
      ...(flags.previous === true && { previous: true }),
    };
    const send = async (value: Bytes) => {
      if (flags.ifRev !== undefined)
        return client.kv.compareAndSet(key, { modRevision: flags.ifRev }, value, options);
      return flags.ignoreLease === true
        ? putExisting(client, key, value, options)
        : client.kv.put(key, value, options);
    };
    const result = await (flags.secret === true ? client.secrets.write(key, given, call, send) : send(given));
    if (result.kind === 'condition-failed') throw conditionFalse(key, result.current?.modRevision);
    const { revision, createRevision, version } = result;
    const put = { key, revision, createRevision, version };
    if (mask !== undefined) printPrevious(flags, put, result.previous && mask(result.previous));
    else printResult(flags, put, `revision ${revision}`);
  });
}

async function putExisting(
  client: Client,
  key: string,
  value: Bytes,
  { keepTtl = true, previous = false, ...call }: PutOptions,
) {
  const outcome = await client
    .txn()
    .if(key, 'exists')
    .do(op.put(key, value, { keepTtl, previous }))
    .commit(call);
  if (outcome.kind === 'refused') throw new CommandFailure('TXN_REFUSED', EXIT.conflict, outcome.message);
  if (outcome.kind === 'failure') throw conditionFalse(key, undefined);
  return outcome.results[0];
}

function expiryOptionsOf({ ttl, lease, keepTtl }: PutFlags): Pick<PutOptions, 'ttlMs' | 'lease' | 'keepTtl'> {
  const given = [ttl, lease, keepTtl].filter((flag) => flag !== undefined);
  if (given.length > 1) throw badUsage('give only one of --ttl, --lease and --keep-ttl');
  return withoutUndefined({ ttlMs: ttl, lease, keepTtl });
}
