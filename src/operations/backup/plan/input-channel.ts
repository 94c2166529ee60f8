import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { HAS_UNIX_SOCKETS } from '../../../lib/platform/files.ts';

/**
 * The standard input of a child process. Unlike with a pipe of `spawn`, this process keeps the reading end too, so it
 * sees what the child has left unread, even if all of that fitted into the system's buffer.
 */
export class InputChannel {
  readonly writer: Socket;
  readonly reader: Socket;

  private constructor(writer: Socket, reader: Socket) {
    this.writer = writer.on('error', () => undefined);
    this.reader = reader.on('error', () => undefined);
  }

  /** Returns undefined on Windows, which has no Unix domain sockets in Node.js. */
  static async open(): Promise<InputChannel | undefined> {
    if (!HAS_UNIX_SOCKETS) return undefined;
    // `mkdtemp` creates a private directory, so no other user can connect to the socket.
    const directory = await mkdtemp(join(tmpdir(), 'kvorum-'));
    const path = join(directory, 'in');
    const server = createServer({ pauseOnConnect: true, allowHalfOpen: true });
    try {
      await once(server.listen(path), 'listening');
      const writer = connect({ path, allowHalfOpen: true });
      const [[reader]] = await Promise.all([once(server, 'connection'), once(writer, 'connect')]);
      return new InputChannel(writer, reader as Socket);
    } finally {
      server.close();
      await rm(directory, { recursive: true, force: true });
    }
  }

  /** Whether the child has left input unread. Call this only after the writer was ended and the child has exited. */
  async hasUnread(): Promise<boolean> {
    if (this.writer.writableLength > 0) return true;
    // The child has put the reading end into blocking mode. Close the writer first, so that the read finds data or the
    // end of the stream, and does not block this process.
    if (!this.writer.writableFinished) await once(this.writer, 'finish');
    this.writer.destroy();
    return (await this.reader[Symbol.asyncIterator]().next()).done !== true;
  }

  close(): void {
    this.writer.destroy();
    this.reader.destroy();
  }
}
