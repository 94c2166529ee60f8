/** Runs commands of the CLI in the test's process, which takes a tenth of the time of a child process. */
import { EventEmitter, once } from 'node:events';
import { PassThrough, Writable } from 'node:stream';
import { type CommandContext, context, type OutputStream, withContext } from '../../cli/context.ts';

export const TEST_DIRECTORY: string = process.cwd();

/**
 * Command lines that need a separate process. They serve until a signal, start other programs, import the user's
 * modules, set the umask, or let the gateway read the standard input.
 */
const OWN_PROCESS: readonly RegExp[] = [
  /^(node|dev|up|config|run|exec|shell|schedule|elect|sim|play|dashboard|recover)\b/,
  /^\S+ (start|serve|run|work|register|restore|drill|recover|test)\b/,
  /^lock (?!list\b)/,
  /^cluster (?!status\b)/,
  /^watch .*--exec\b/,
  /^gateway .* -( |$)/,
  /\.[cm]?[jt]s( |$)/,
];

/** Variables that commands read from their context. Node.js reads others, such as `TZ`, only at its start. */
const CONTEXT_VARIABLE = /^(KVORUM_\w+|XDG_\w+|LANG|LC_\w+|NO_COLOR)$/;

// A command's process would print its warnings on standard error, where a test must see them.
process.on('warning', ({ message }) => {
  const { stderr } = context();
  if (stderr instanceof CapturedOutput) stderr.write(`Warning: ${message}\n`);
});

export interface InProcessOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly input?: string | Uint8Array | undefined;
  readonly cwd?: string | undefined;
  /** Encoding of the standard output. The default preserves binary output. */
  readonly encoding?: 'latin1' | 'utf8';
}

export interface Finished {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Whether a command needs a separate process. With `CLI=process`, every command gets one. */
export function needsProcess(args: readonly string[], env: Readonly<Record<string, string>> = {}): boolean {
  return (
    process.env['CLI'] === 'process' ||
    OWN_PROCESS.some((pattern) => pattern.test(args.join(' '))) ||
    Object.keys(env).some((name) => !CONTEXT_VARIABLE.test(name))
  );
}

/** Runs a command with its own context. Rejects if the command throws, which would crash its process. */
export async function runInProcess(args: readonly string[], options: InProcessOptions): Promise<Finished> {
  const { env, input, cwd = TEST_DIRECTORY, encoding = 'latin1' } = options;
  const { runCommand } = await import('../../cli/program.ts');
  const [stdout, stderr] = [new CapturedOutput(), new CapturedOutput()];
  let status = 0;
  const own: CommandContext = {
    args,
    env,
    stdin: Object.assign(new PassThrough().end(input), { isTTY: false }),
    stdout: stdout as Writable as OutputStream,
    stderr: stderr as Writable as OutputStream,
    isQuiet: false,
    setExitStatus: (value) => (status = value),
    exit: () => {
      throw new Error(`kvorum ${args.join(' ')} exits its process: use runAsProcess`);
    },
    onStopSignal: () => () => undefined,
  };
  await workingDirectory.use(cwd, () => withContext(own, runCommand));
  return { status, stdout: stdout.text(encoding), stderr: stderr.text('utf8') };
}

class CapturedOutput extends Writable {
  readonly #chunks: Buffer[] = [];

  override _write(chunk: Buffer, _: BufferEncoding, done: () => void): void {
    // Copied, since the writer may reuse its buffer.
    this.#chunks.push(Buffer.from(chunk));
    done();
  }

  text(encoding: BufferEncoding): string {
    return Buffer.concat(this.#chunks).toString(encoding);
  }
}

/** The one working directory of the process. Commands run concurrently only if they need the same one. */
class WorkingDirectory {
  readonly #events = new EventEmitter().setMaxListeners(0);
  #path = TEST_DIRECTORY;
  #users = 0;

  async use(path: string, run: () => Promise<void>): Promise<void> {
    while (this.#users > 0 && path !== this.#path) await once(this.#events, 'released');
    process.chdir(path);
    this.#path = path;
    this.#users++;
    try {
      await run();
    } finally {
      if (--this.#users === 0) {
        process.chdir(TEST_DIRECTORY);
        this.#events.emit('released');
      }
    }
  }
}

const workingDirectory = new WorkingDirectory();
