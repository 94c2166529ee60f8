import { StoreError } from '../lib/base/errors.ts';

/** Awaits a read that only supplies optional details. Returns undefined if permission is denied. */
export async function ifAllowed<T>(read: Promise<T>): Promise<T | undefined> {
  try {
    return await read;
  } catch (error) {
    if (error instanceof StoreError && error.code === 'DENIED') return undefined;
    throw error;
  }
}
