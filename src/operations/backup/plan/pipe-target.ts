import { Readable } from 'node:stream';
import { TrialNode } from '../../../node/backup/trial-node.ts';
import { decryptStream, encryptStream, type Recipients } from '../age-stream.ts';
import { checkBackup } from '../backup-input.ts';
import type { LogTarget, SegmentTask } from '../log/log-target.ts';
import { segmentName } from '../log/segment-names.ts';
import type { BackupTarget, BackupTask, StoredBackup } from './backup-target.ts';
import type { UserCommand } from './user-command.ts';

/** Pipes each backup to a user command, which is also responsible for retention. */
export class PipeTarget implements BackupTarget {
  readonly place: string;
  readonly recipients: Recipients;
  readonly log: PipeLog;
  readonly #command: UserCommand;

  constructor(command: UserCommand, recipients: Recipients = []) {
    this.recipients = recipients;
    this.place = `| ${command.program}`;
    this.log = new PipeLog(command, recipients);
    this.#command = command;
  }

  /**
   * Pipes a backup to the command, withholding the last chunk until an in-memory test node has started from the backup.
   * If that test fails, the command is killed before its input is closed, so it never stores a bad backup as complete.
   */
  store({ backup, names, slotMs, signal }: BackupTask): Promise<StoredBackup> {
    return this.#command.pipe(names.nameAt(slotMs), signal, async (running) => {
      const stored = await encryptStream(backup, this.recipients);
      let bytes = 0;
      let held: Uint8Array = new Uint8Array();
      async function* passed(): AsyncGenerator<Uint8Array> {
        for await (const piece of stored.bytes) {
          // If the command has exited early, `finish` reports its exit status, which explains why it stopped reading.
          if (running.hasExited) await running.finish();
          await running.write(held);
          held = piece;
          bytes += piece.length;
          yield piece;
        }
      }
      const { header } = await checkBackup(
        decryptStream(passed(), stored.identities, 'the backup'),
        new TrialNode(),
      );
      signal.throwIfAborted();
      await running.write(held);
      return { bytes, revision: header.revision };
    });
  }

  prune(): Promise<undefined> {
    return Promise.resolve(undefined);
  }
}

/** Pipes each log segment to a user command, which is also responsible for retention. */
class PipeLog implements LogTarget {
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
