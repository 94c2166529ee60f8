import { Readable } from 'node:stream';
import { PIPE_PLACE } from '../../../core/machine/features/backup/backup-requests.ts';
import { TrialNode } from '../../../node/backup/trial-node.ts';
import type { Recipients } from '../age-stream.ts';
import { decodeStream, encodeStream } from '../backup-encoding.ts';
import { checkBackup } from '../backup-input.ts';
import { segmentName } from '../log/segment-names.ts';
import {
  type BackupTarget,
  type BackupTask,
  fingerprintOf,
  type SegmentTask,
  type StoredBackup,
} from './backup-target.ts';
import type { UserCommand } from './user-command.ts';

/** Pipes each backup and log segment to a user command, which is also responsible for retention. */
export class PipeTarget implements BackupTarget {
  readonly place: string;
  readonly recipients: Recipients;
  readonly fingerprint: string;
  readonly #command: UserCommand;

  constructor(command: UserCommand, recipients: Recipients = []) {
    this.recipients = recipients;
    this.place = PIPE_PLACE + command.program;
    this.fingerprint = fingerprintOf(command.words, recipients);
    this.#command = command;
  }

  /**
   * Pipes a backup to the command, withholding the last chunk until an in-memory test node has started from the backup.
   * If that test fails, the command is killed before its input is closed, so it never stores a bad backup as complete.
   */
  store({ backup, names, slotMs, isCompressed, signal }: BackupTask): Promise<StoredBackup> {
    return this.#command.pipe(names.nameAt(slotMs), signal, async (running) => {
      const stored = await encodeStream(backup, { recipients: this.recipients, isCompressed });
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
        decodeStream(passed(), stored.identities, 'the backup'),
        new TrialNode(),
      );
      signal.throwIfAborted();
      await running.write(held);
      return { bytes, header };
    });
  }

  storeSegment(task: SegmentTask): Promise<void> {
    const { chunks, isCompressed, signal } = task;
    return this.#command.pipe(segmentName(task, this.recipients), signal, async (running) => {
      const { bytes } = await encodeStream(Readable.from(chunks), {
        recipients: this.recipients,
        isCompressed,
      });
      for await (const piece of bytes) await running.write(piece);
    });
  }
}
