import { Readable } from 'node:stream';
import { encryptStream, type Recipients } from '../age-stream.ts';
import type { UserCommand } from '../plan/user-command.ts';
import type { LogTarget, SegmentTask } from './log-target.ts';
import { segmentName } from './segment-names.ts';

/** Pipes each log segment to a user command, which is also responsible for retention. */
export class PipeLog implements LogTarget {
  readonly #command: UserCommand;
  readonly #recipients: Recipients;

  constructor(command: UserCommand, recipients: Recipients) {
    this.#command = command;
    this.#recipients = recipients;
  }

  store(task: SegmentTask): Promise<void> {
    return this.#command.pipe(segmentName(task, this.#recipients), task.signal, async (running) => {
      const { bytes } = await encryptStream(Readable.from(task.chunks), this.#recipients);
      for await (const piece of bytes) await running.write(piece);
    });
  }

  holds(): Promise<boolean> {
    return Promise.resolve(true);
  }
}
