import type { Command } from 'commander';
import { badUsage } from '../output/failure.ts';

/**
 * Gives a command the flags that a parent has parsed. Commander lets a parent take its flags from the whole line, even
 * after the name of a subcommand.
 *
 * @throws CommandFailure BAD_USAGE if only the parent has such a flag, since the parent does not run
 */
export function forwardParentFlags(command: Command): void {
  for (let { parent } = command; parent !== null; { parent } = parent)
    for (const option of parent.options) {
      const name = option.attributeName();
      const source = parent.getOptionValueSource(name);
      if (source !== 'cli' && source !== 'implied') continue;
      if (!command.options.some(({ long }) => long === option.long))
        throw badUsage(
          `${option.long} is a flag of ${parent.name()}, and has no effect on ${command.name()}`,
        );
      command.setOptionValueWithSource(name, parent.getOptionValue(name), source);
    }
}
