import { stat } from 'node:fs/promises';

/** Returns a fingerprint that changes whenever the file does. */
export async function fileFingerprint(file: string): Promise<string> {
  const stats = await stat(file).catch(() => undefined);
  return stats === undefined ? 'missing' : `${stats.mtimeMs} ${stats.size} ${stats.ino}`;
}
