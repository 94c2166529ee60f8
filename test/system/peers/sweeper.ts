import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

/** Environment variable that all of a test's processes inherit. */
const MARK = 'TEST_FOLDER';

/** Cleanup script that waits for its stdin to close, which happens when the test exits. $0 is the directory. */
const SWEEP = `trap '' HUP INT TERM
cat > /dev/null
while pids=$(grep -lszFx "${MARK}=$0" /proc/[0-9]*/environ | cut -d / -f 3); [ -n "$pids" ]; do
  kill -KILL $pids 2> /dev/null
  sleep 0.05
done
ip netns list 2> /dev/null | grep -o "^$(basename "$0")-[^ ]*" | xargs -r -n 1 ip netns delete
umount --lazy "$0" 2> /dev/null
rm -rf "$0"`;

/**
 * Cleans up after a test: its processes, network namespaces, and a directory with everything mounted there. It runs as
 * a separate process, so it also works if the test is killed.
 */
export class Sweeper implements AsyncDisposable {
  readonly directory: string;
  /** Must be in the environment of every process that the test starts. */
  readonly variables: Readonly<Record<string, string>>;
  readonly #process: ChildProcess;

  constructor(name: string) {
    this.directory = mkdtempSync(join(tmpdir(), `kvorum-${name}-`));
    this.variables = { [MARK]: this.directory };
    // Detached, since Ctrl-C reaches the test's whole process group.
    this.#process = spawn('sh', ['-c', SWEEP, this.directory], {
      detached: true,
      cwd: '/',
      stdio: ['pipe', 'ignore', 'inherit'],
    });
  }

  /** Names of network namespaces start with this and a dash. */
  get name(): string {
    return basename(this.directory);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = once(this.#process, 'exit');
    this.#process.stdin?.end();
    await ended;
  }
}
