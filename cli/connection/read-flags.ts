import { type Command, InvalidArgumentError, Option } from 'commander';
import type { ReadConsistency, ReadOptions } from '../../src/client/options.ts';
import { withoutUndefined } from '../../src/lib/base/without-undefined.ts';
import { NODE_FORMS, nodeIdOf, parseNode } from '../input/node-name.ts';
import { parseTime } from '../input/parsers.ts';
import { badUsage } from '../output/failure.ts';
import { type MemberLookupContext, findMember } from './find-member.ts';

/** Flags of the commands that read. */
export interface ReadFlags {
  readonly consistency?: ReadConsistency;
  readonly stale?: boolean;
  /** Maximum staleness of a stale read, in ms. */
  readonly maxStale?: number;
  readonly from?: NonNullable<ReadOptions['from']>;
}

const CONSISTENCIES: readonly ReadConsistency[] = ['linearizable', 'lease', 'stale'];
/** Values of `--from` that name no particular node. */
const NODE_CHOICES: readonly string[] = ['leader', 'nearest', 'any'];

/** Adds the flags that select the read consistency and the node that serves the read. */
export function addReadFlags(command: Command): Command {
  return command
    .addOption(
      new Option(
        '--consistency <kind>',
        'linearizable (default) and lease see every acknowledged write; stale may be out of date',
      )
        .choices(CONSISTENCIES)
        .default(undefined, 'linearizable'),
    )
    .option('--stale', 'short for --consistency stale: the result may be out of date')
    .option('--max-stale <time>', 'maximum age of a stale result, such as 500ms', parseTime)
    .option(
      '--from <node>',
      'node to read from: leader, nearest, any (a follower if possible), or one such as n2 or 10.0.0.2:7401',
      parseFrom,
    );
}

/** Converts the flags to client read options. `--max-stale` alone implies a stale read. */
export function readOptions({ consistency, stale, maxStale, from }: ReadFlags): ReadOptions {
  if (stale === true && consistency !== undefined && consistency !== 'stale')
    throw badUsage('--stale cannot be combined with another --consistency');
  const kind = consistency ?? (stale === true || maxStale !== undefined ? 'stale' : 'linearizable');
  if (maxStale !== undefined && kind !== 'stale')
    throw badUsage('--max-stale works only with --consistency stale');
  return { consistency: kind, ...withoutUndefined({ maxStaleMs: maxStale, from }) };
}

/** Parses `--from`. An address is returned as is; {@link resolveFromFlag} resolves it to a node id after connecting. */
function parseFrom(text: string): string | number {
  if (NODE_CHOICES.includes(text)) return text;
  try {
    const name = parseNode(text);
    return nodeIdOf(name) ?? name;
  } catch {
    throw new InvalidArgumentError(`It must be leader, nearest, any or a node: ${NODE_FORMS}.`);
  }
}

/** Resolves the address given in `--from` to a node id. */
export async function resolveFromFlag(command: Command, lookupContext: MemberLookupContext): Promise<void> {
  const from: unknown = command.getOptionValue('from');
  if (typeof from !== 'string' || NODE_CHOICES.includes(from)) return;
  // Use a stale read, so that the lookup also works without a leader.
  const call = { ...lookupContext.call, consistency: 'stale' } as const;
  command.setOptionValue('from', await findMember(from, { ...lookupContext, call }));
}
