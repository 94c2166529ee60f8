import { Argument, type Command } from 'commander';
import { splitLine } from '../../../../src/lib/text/split-line.ts';
import { context } from '../../../context.ts';
import { addExamples } from '../../../output/help-page.ts';
import { print } from '../../../output/output.ts';
import { candidatesFor, type CreateProgram } from './candidates.ts';
import { SCRIPTS, type Shell, SHELLS } from './scripts.ts';

const HELP = `It completes commands, flags, and the names of keys and services in the cluster. kvorum must be on the PATH,
as it is after npm install --global ./kvorum.tgz.`;

/** Adds `kvorum completion`, and the hidden `kvorum complete`, which the completion scripts call. */
export function addCompletionCommand(parent: Command, create: CreateProgram): void {
  addExamples(
    parent
      .command('completion')
      .description('Print a shell completion script')
      .addArgument(new Argument('<shell>', 'your shell').choices(SHELLS)),
    [
      'kvorum completion bash > ~/.local/share/bash-completion/completions/kvorum',
      `kvorum completion zsh > "\${fpath[1]}/_kvorum"`,
      'kvorum completion fish > ~/.config/fish/completions/kvorum.fish',
    ],
    HELP,
  ).action((shell: Shell) => {
    context().stdout.write(SCRIPTS[shell]);
  });
  parent
    .command('complete', { hidden: true })
    .argument('<line>', 'the command line up to the cursor')
    .action(async (line: string) => {
      for (const word of await candidatesFor(create, wordsIn(line))) print(word);
    });
}

/** Returns the arguments after the program name. The last argument is the one to complete, and may be empty. */
export function wordsIn(line: string): readonly string[] {
  const { words, isNew } = splitLine(line);
  return [...words.slice(1), ...(isNew ? [''] : [])];
}
