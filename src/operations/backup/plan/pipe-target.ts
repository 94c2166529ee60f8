import { createHmac, randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { PIPE_PREFIX } from '../../../core/machine/features/backup/backup-requests.ts';
import type { Recipients } from '../../../lib/age/age-stream.ts';
import { TrialNode } from '../../../node/backup/trial-node.ts';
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
  readonly location: string;
  readonly recipients: Recipients;
  readonly fingerprint: string;
  readonly #command: UserCommand;
  /** Random HMAC key for the digest in a segment's name, so that the name reveals nothing about encrypted content. */
  readonly #digestKey = randomBytes(32);

  constructor(command: UserCommand, recipients: Recipients = []) {
    this.recipients = recipients;
    this.location = PIPE_PREFIX + command.program;
    this.fingerprint = fingerprintOf(command.words, recipients);
    this.#command = command;
  }

  /**
   * Pipes a backup to the command, withholding the last chunk until an in-memory test node has started from the backup.
   * If that test fails, the command is killed before its input is closed, so it never stores a bad backup as complete.
   */
  store({ backup, names, slotMs, signal }: BackupTask): Promise<StoredBackup> {
    return this.#command.pipe(names.nameAt(slotMs), signal, async (running) => {
      const stored = await encodeStream(backup, this.recipients);
      let bytes = 0;
      let withheld: Uint8Array = new Uint8Array();
      async function* passed(): AsyncGenerator<Uint8Array> {
        for await (const chunk of stored.bytes) {
          // If the command has exited early, `finish` reports its exit status, which explains why it stopped reading.
          if (running.hasExited) await running.finish();
          await running.write(withheld);
          withheld = chunk;
          bytes += chunk.length;
          yield chunk;
        }
      }
      const { header } = await checkBackup(
        decodeStream(passed(), stored.identities, 'the backup'),
        new TrialNode(),
      );
      signal.throwIfAborted();
      await running.write(withheld);
      return { bytes, header };
    });
  }

  /**
   * Pipes a segment to the command, under a name that includes a digest of its content. A rolled-back cluster reuses
   * log indexes, and a pipe cannot be inspected. Without the digest, a new segment could overwrite the lost history.
   */
  storeSegment(task: SegmentTask): Promise<void> {
    const { chunks, signal } = task;
    const digest = chunks
      .reduce((sum, chunk) => sum.update(chunk), createHmac('sha256', this.#digestKey))
      .digest('hex');
    return this.#command.pipe(segmentName(task, this.recipients, digest), signal, async (running) => {
      const { bytes } = await encodeStream(Readable.from(chunks), this.recipients);
      for await (const chunk of bytes) await running.write(chunk);
    });
  }
}
