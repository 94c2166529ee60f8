import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Command } from 'commander';
import { exitStatusOfSignal } from '../../../cluster/programs/user-program.ts';
import { programPath } from '../../../cluster/spawn-process.ts';
import { keyVariable } from '../../../src/client/access/key-variable.ts';
import { errorMessage } from '../../../src/lib/base/errors.ts';
import { tryOr } from '../../../src/lib/base/try-or.ts';
import { withoutUndefined } from '../../../src/lib/base/without-undefined.ts';
import { makeDataDirectoryFor } from '../../../src/lib/files/git-ignore.ts';
import { shellQuote } from '../../../src/lib/text/shell-quote.ts';
import { splitLine } from '../../../src/lib/text/split-line.ts';
import { endpointVariables, programConnection } from '../../connection/connected-parent.ts';
import { dataCommand, type DataFlags } from '../../connection/data-command.ts';
import { noteLoginTarget } from '../../connection/note-login-target.ts';
import { refuseOtherProject } from '../../connection/refuse-other-project.ts';
import { context } from '../../context.ts';
import { EXIT } from '../../output/exit-status.ts';
import { badUsage, reportFailure } from '../../output/failure.ts';
import { note } from '../../output/output.ts';
import { candidatesFor, type CreateProgram } from './completion/candidates.ts';

/** Maximum number of history lines that persist between sessions. */
const HISTORY_MAX = 1_000;
const PROMPT = 'kvorum> ';
const END = /^(?:exit|quit|q)$/;

const NEWLINE = 0x0a;
/** The commands that print raw values. All others inherit stdout, which a program that they start may need. */
const PRINTS_VALUE = /^(?:m?get\w*|put|set|kv)$/i;

/** The output of a script. `get` ends a value without a newline, which the shell adds if more output follows. */
interface PipedOutput {
  isLineOpen: boolean;
}

const HELP = `
Type commands without the word kvorum. Tab completes them, and the names of keys and services. Quotes and backslashes
work as in a shell. The arrow keys recall earlier lines, except those that started with a space. Ctrl-C interrupts a
command, and Ctrl-D or exit quits the shell. If the lines come from a file, the exit status is that of the last command
that failed.`;

/** Adds `kvorum shell`, an interactive shell that runs one command after another. */
export function addShellCommand(parent: Command, create: CreateProgram): void {
  dataCommand(parent, 'shell', 'Type commands, with history and completion', [
    'npx kvorum shell',
    'npx kvorum shell --endpoints 10.0.0.1:7401',
  ])
    .addHelpText('after', HELP)
    .action(async (flags: DataFlags) => {
      noteLoginTarget(flags);
      if (flags.json === true)
        throw badUsage('--json has no effect on the commands of the shell: add it to each of them');
      const output = { isLineOpen: false };
      // The remaining commands run even if nobody reads their output.
      context().stdout.on('error', ({ code }: NodeJS.ErrnoException) => {
        if (code !== 'EPIPE') context().setExitStatus(EXIT.denied);
      });
      const { endpoints, timeout, ca, cert, key, tokenFile } = flags;
      const variables = endpointVariables(endpoints, flags.target.known);
      // Each command runs in its own process, so that Ctrl-C stops only that command.
      const environment = {
        ...context().env,
        ...variables,
        KVORUM_TIMEOUT: `${timeout}ms`,
        ...withoutUndefined({ KVORUM_CA: ca, KVORUM_CERT: cert }),
        ...withoutUndefined({ [keyVariable(context().env)]: key, KVORUM_TOKEN_FILE: tokenFile }),
      };
      Object.assign(context().env, variables);
      if (context().stdin.isTTY) await runInteractive(flags, environment, create);
      else
        for await (const line of createInterface({ input: context().stdin })) {
          const status = await runLine(line, flags, environment, context().stdout.isTTY ? undefined : output);
          if (status !== 0) context().setExitStatus(status);
        }
    });
}

/** Runs the interactive loop: reads a line, then runs its command. */
async function runInteractive(
  flags: DataFlags,
  environment: NodeJS.ProcessEnv,
  create: CreateProgram,
): Promise<void> {
  process.on('SIGINT', () => undefined);
  let history = readHistory();
  for (;;) {
    const input = await ask(history, create);
    history = input.history;
    if (input.line === undefined || END.test(input.line.trim())) break;
    await runLine(input.line, flags, environment);
  }
  writeHistory(history);
}

/** Runs the command of a line, and resolves to its exit status. A line that begins with # is a comment. */
async function runLine(
  line: string,
  flags: DataFlags,
  environment: NodeJS.ProcessEnv,
  output?: PipedOutput,
): Promise<number> {
  const { words, isQuoted } = splitLine(line);
  if (isQuoted) {
    note('a closing quote is missing');
    return EXIT.badUsage;
  }
  if (words.length === 0 || line.startsWith('#')) return 0;
  try {
    await refuseOtherProject(flags);
    const { trustedEndpoints, known } = programConnection(flags);
    Object.assign(environment, endpointVariables(trustedEndpoints, known));
  } catch (error) {
    return reportFailure(error, {});
  }
  return run(words[0] === 'kvorum' ? words.slice(1) : words, environment, output);
}

interface PromptResult {
  /** The line that the user typed. Undefined at the end of the input. */
  readonly line: string | undefined;
  /** Command history, latest line first. */
  readonly history: readonly string[];
}

/** Reads one line. Each prompt has its own reader, so that the running command can use the terminal in between. */
function ask(before: readonly string[], create: CreateProgram): Promise<PromptResult> {
  return new Promise((resolve) => {
    let history = before;
    let line: string | undefined;
    const reader = createInterface({
      input: context().stdin,
      output: context().stdout,
      prompt: PROMPT,
      history: [...before],
      historySize: HISTORY_MAX,
      removeHistoryDuplicates: true,
      completer: (typed: string, done: Completed) => void complete(typed, done, create),
    });
    reader.on('history', (lines) => {
      if (lines[0]?.startsWith(' ') !== true) history = [...lines];
    });
    reader.on('SIGINT', () => {
      context().stdout.write('\n');
      reader.write(null, { ctrl: true, name: 'u' });
      reader.prompt();
    });
    reader.on('line', (typed) => {
      line = typed;
      reader.close();
    });
    reader.on('close', () => resolve({ line, history }));
    reader.prompt();
  });
}

type Completed = (error: null, result: [words: string[], replaced: string]) => void;

/** Finds the completions, and the part of the line that they replace. */
async function complete(line: string, done: Completed, create: CreateProgram): Promise<void> {
  const { words, isNew } = splitLine(line);
  const typed = isNew ? '' : line.slice(startOfLast(line));
  const all = [...words, ...(isNew ? [''] : [])];
  const found = await candidatesFor(create, all);
  done(null, [found.map((word) => `${shellQuote(word)}${word.endsWith('/') ? '' : ' '}`), typed]);
}

/** Index at which the last word of a line begins. */
function startOfLast(line: string): number {
  const { length } = splitLine(line).words;
  let start = line.length;
  while (start > 0 && splitLine(line.slice(0, start - 1)).words.length === length) start--;
  return start - 1;
}

function run(
  args: readonly string[],
  environment: NodeJS.ProcessEnv,
  output: PipedOutput | undefined,
): Promise<number> {
  const input = context().stdin.isTTY ? 'inherit' : 'ignore';
  const isPiped = output !== undefined && PRINTS_VALUE.test(args[0] ?? '');
  if (!isPiped && output?.isLineOpen === true) {
    context().stdout.write('\n');
    output.isLineOpen = false;
  }
  const child = spawn(process.execPath, [programPath(), ...args], {
    stdio: [input, isPiped ? 'pipe' : 'inherit', 'inherit'],
    env: environment,
  });
  if (output !== undefined)
    child.stdout
      ?.once('data', () => output.isLineOpen && context().stdout.write('\n'))
      .on('data', (bytes: Buffer) => {
        output.isLineOpen = bytes.at(-1) !== NEWLINE;
        context().stdout.write(bytes);
      });
  return new Promise((resolve) => {
    child.on('error', (error) => {
      note(error.message);
      resolve(EXIT.badUsage);
    });
    child.on('close', (status, signal) => resolve(status ?? exitStatusOfSignal(signal, false)));
  });
}

/** Returns the path of the history file, in the XDG state directory. */
function historyFile(): string {
  const { XDG_STATE_HOME: state = '' } = context().env;
  return join(state === '' ? join(homedir(), '.local', 'state') : state, 'kvorum', 'history');
}

function readHistory(): readonly string[] {
  const text = tryOr(() => readFileSync(historyFile(), 'utf8'), '');
  return text.split('\n').filter((line) => line !== '');
}

/** Saves the command history. Only the file's owner may read it, since lines may contain secrets. */
function writeHistory(history: readonly string[]): void {
  try {
    makeDataDirectoryFor(historyFile(), 0o700);
    writeFileSync(historyFile(), `${history.join('\n')}\n`, { mode: 0o600 });
  } catch (error) {
    note(`the history was not saved: ${errorMessage(error)}`);
  }
}
