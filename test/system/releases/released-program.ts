import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';

/**
 * Script that writes and reads with a released client until it receives an IPC message, and then sends back the
 * results. It stops only after an error or after enough writes.
 */
const PROGRAM = `
  import { setTimeout as sleep } from 'node:timers/promises';
  const [library, endpoints] = process.argv.slice(1);
  const { connect } = await import(library);
  const client = connect(endpoints.split(','), { timeoutMs: 60_000 });
  const prefix = 'load-' + process.pid + '/';
  const events = client.watch({ prefix, fromRevision: 1 });
  const failures = [];
  let written = 0;
  let isOver = false;
  process.once('message', () => (isOver = true));
  while (!isOver || (written < 200 && failures.length === 0)) {
    try {
      const key = prefix + (written % 50);
      await client.kv.put(key, String(written));
      const found = (await client.kv.get(key))?.text();
      if (found !== String(written)) failures.push(key + ' is ' + found + ' after ' + written);
      const { value } = await events.next();
      if (value.key !== key) failures.push('an event of ' + value.key + ' instead of ' + key);
      written++;
      await sleep(2);
    } catch (error) {
      failures.push(String(error));
      await sleep(100);
    }
  }
  await client.close();
  process.send({ written, failures }, () => process.exit());`;

interface LoadResult {
  readonly written: number;
  readonly failures: readonly string[];
}

/** An application that uses the client of a release to write, read and watch continuously. */
export class ReleasedProgram implements Disposable {
  readonly #child: ChildProcess;

  constructor(library: string, endpoints: readonly string[]) {
    const args = ['--input-type=module', '--eval', PROGRAM, library, endpoints.join(',')];
    this.#child = spawn(process.execPath, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  }

  async stop(): Promise<LoadResult> {
    const result = once(this.#child, 'message') as Promise<[LoadResult]>;
    this.#child.send('stop');
    return (await result)[0];
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }
}
