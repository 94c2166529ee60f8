import { readFile } from 'node:fs/promises';
import { withoutSecret } from '../text/unreadable.ts';

/** Reads a file that holds a secret. If the secret itself was passed instead of a path, the error does not reveal it. */
export function readSecret(path: string): Promise<Uint8Array> {
  return readFile(path).catch((error: unknown) => {
    throw withoutSecret(path, error);
  });
}
