import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished } from 'vitest';

/**
 * Script for a server that never responds, and prints its port and each request. Its first argument is the HTTP module
 * to use.
 */
const SILENT = `
  const server = require(process.argv[1]).createServer(() => console.log('asked'));
  server.listen({ port: 0, host: '127.0.0.1', backlog: 1 }, () => console.log(server.address().port));`;

/**
 * An instance that can simulate a host failure: open connections stay open but silent, and new ones are not accepted.
 * To achieve this, the process is stopped and its accept backlog is filled.
 */
export class VanishingInstance {
  readonly #process: ChildProcessByStdio<null, Readable, null>;
  readonly #queued: Socket[] = [];
  #port = 0;

  constructor(module: 'node:http' | 'node:http2' = 'node:http') {
    const stdio = ['ignore', 'pipe', 'inherit'] as const;
    this.#process = spawn(process.execPath, ['-e', SILENT, module], { stdio: [...stdio] });
  }

  /** Waits until the instance listens, and returns its port. */
  async start(): Promise<number> {
    onTestFinished(() => {
      for (const socket of this.#queued) socket.destroy();
      this.#process.kill('SIGKILL');
    });
    this.#port = Number(await this.nextOutput());
    return this.#port;
  }

  /** Waits for the next output: the port, or a notice of a request. */
  async nextOutput(): Promise<string> {
    const [text] = (await once(this.#process.stdout, 'data')) as [Buffer];
    return text.toString();
  }

  async vanish(): Promise<void> {
    this.#process.kill('SIGSTOP');
    for (let isQueued = true; isQueued;) {
      const socket = connect(this.#port, '127.0.0.1').on('error', () => undefined);
      this.#queued.push(socket);
      // After a stall, the timer fires before Node has noticed the connection.
      const late = sleep(500).then(() => nextTurn(false));
      isQueued = await Promise.race([once(socket, 'connect').then(() => true), late]);
    }
  }
}
