import type { Command } from 'commander';
import type { InstanceDescription } from '../../../../src/client/registry-client.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { collect } from '../../../input/parsers.ts';
import { badUsage } from '../../../output/failure.ts';

/** Flags of each command that registers an instance. */
export interface InstanceFlags {
  readonly id?: string;
  readonly tag?: readonly string[];
  readonly meta?: readonly string[];
}

export function addInstanceFlags(command: Command, defaultId = 'random'): Command {
  return command
    .option('--id <id>', `id of the instance, unique within the service (default: ${defaultId})`)
    .option('--tag <tag>', 'tag to find the instance by; may be given more than once', collect)
    .option('--meta <name=value>', 'metadata to find the instance by; may be given more than once', collect);
}

/** Returns the instance fields that the flags provide. Throws CommandFailure BAD_USAGE for invalid metadata. */
export function describeInstance({
  id,
  tag,
  meta,
}: InstanceFlags): Pick<InstanceDescription, 'id' | 'tags' | 'meta'> {
  return withoutUndefined({ id, tags: tag, meta: meta && parseMeta(meta) });
}

/** Parses the values of `--meta name=value`. Throws CommandFailure BAD_USAGE if a name is missing. */
export function parseMeta(args: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    args.map((word) => {
      const at = word.indexOf('=');
      if (at < 1) throw badUsage(`--meta must be name=value, not ${JSON.stringify(word)}`);
      return [word.slice(0, at), word.slice(at + 1)];
    }),
  );
}
