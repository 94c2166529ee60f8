import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../../lib/files/atomic-file.ts';
import { OPERATOR_FILE, operatorToken } from './login-tokens.ts';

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
