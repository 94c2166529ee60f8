import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { getSecret } from '../../core/machine/store/auth/auth-records.ts';
import { AUTH } from '../../core/machine/store/auth/auth-requests.ts';
import type { Position } from '../../core/raft/entry.ts';
import { loggedAuthCommands } from '../../core/replica/apply/logged-auth-commands.ts';
import { inspectEntries, type Restored } from '../../core/replica/shared/restored.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { replaceFile } from '../../lib/files/atomic-file.ts';
import { OPERATOR_FILE, operatorToken } from './login-tokens.ts';

/** A secret that is newer than the one in the stored state, and the position of the log entry that has it. */
export interface UnstoredSecret {
  readonly secret: Uint8Array;
  readonly position: Position;
}

/**
 * Maintains a superuser token in the node's directory, so that an operator can always log in, even if no user can.
 * Anyone who can read the disk can read all data anyway.
 */
export class OperatorFile {
  readonly #path: string;
  /** The newest operator token, whether or not it has been written to the file yet. */
  #token = '';
  /** The latest write of the file. The next write waits for it, since both would use the same temporary file. */
  #lastWrite: Promise<void> = Promise.resolve();

  constructor(directory: string) {
    this.#path = join(directory, OPERATOR_FILE);
  }

  /** Writes the file if the secret is new. After a failure, the next call tries again. */
  follow(secret: Uint8Array | undefined): Promise<void> {
    const token = secret === undefined ? '' : operatorToken(secret);
    if (token === this.#token) return this.#lastWrite;
    this.#token = token;
    const write = (): Promise<void> => this.#write(token);
    this.#lastWrite = this.#lastWrite.then(write, write);
    return this.#lastWrite;
  }

  async #write(token: string): Promise<void> {
    // Skip this write if a newer token has been queued meanwhile.
    if (token !== this.#token) return;
    try {
      // Do not rewrite a file that already has this token: a local cluster finds the newest token by the files'
      // modification times.
      const text = `${token}\n`;
      if ((await readFile(this.#path, 'utf8').catch(() => '')) !== text) await replaceFile(this.#path, text);
    } catch (error) {
      if (token === this.#token) this.#token = '';
      throw error;
    }
  }
}

/**
 * Returns the secret that a node had applied but not stored when it crashed; undefined if there is none, or if its
 * file or its log is damaged.
 *
 * Both the log and the file must have that secret. The log alone cannot tell whether the cluster has accepted an entry,
 * and the file alone may be older than the stored state.
 */
export function findUnstoredSecret(directory: string, restored: Restored): UnstoredSecret | undefined {
  const { tree, applied, base } = restored;
  // A node whose state is lost accepts no token until it has a snapshot.
  if (applied.index < base.index) return undefined;
  const token = readToken(directory);
  const stored = getSecret(tree.space(AUTH));
  if (token === undefined || (stored !== undefined && operatorToken(stored) === token)) return undefined;
  const log = inspectEntries(restored);
  for (const { command, position } of loggedAuthCommands(log, applied.index, tree, msgpackCodec)) {
    const secret = 'secret' in command ? command.secret : undefined;
    if (secret instanceof Uint8Array && operatorToken(secret) === token) return { secret, position };
  }
  return undefined;
}

function readToken(directory: string): string | undefined {
  try {
    return readFileSync(join(directory, OPERATOR_FILE), 'utf8').trim();
  } catch {
    // The stored state decides instead, and `OperatorFile` replaces the file or reports why it cannot.
    return undefined;
  }
}
