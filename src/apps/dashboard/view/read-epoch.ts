import { hash } from 'node:crypto';
import type { Client } from '../../../client/client.ts';
import type { ReadOptions } from '../../../client/options.ts';
import { permissionsOf } from '../../../client/readable.ts';
import { StoreError } from '../../../lib/base/errors.ts';

/** The epoch of a viewer whose credentials the cluster refuses. */
const REFUSED = 'refused';

/**
 * Returns a viewer's epoch: a text that changes with each erasure, and with the viewer's permissions. Whatever was read in
 * another epoch must be discarded. All dashboards compute the same text. Undefined while no node responds.
 */
export async function readEpoch(client: Client, read: ReadOptions): Promise<string | undefined> {
  try {
    const { erasures } = await client.past.erasures(read);
    const state = [erasures[0]?.index, await permissionsOf(client)];
    return hash('sha256', JSON.stringify(state), 'base64url');
  } catch (error) {
    return error instanceof StoreError && error.code === 'DENIED' ? REFUSED : undefined;
  }
}
