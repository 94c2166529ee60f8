import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeId } from '../../lib/base/flavor.ts';
import { replaceFile } from '../../lib/files/atomic-file.ts';

/** The addresses at which each node was found, most recent first. */
export type KnownAddresses = ReadonlyMap<NodeId, readonly string[]>;

/** Name of the file with the learned addresses. */
export const ADDRESSES_FILE = 'addresses.json';

/** Reads the learned addresses. They are only hints for finding peers, so a missing or corrupt file counts as empty. */
export async function readAddresses(directory: string): Promise<KnownAddresses> {
  try {
    const rows = Object.entries(
      JSON.parse(await readFile(join(directory, ADDRESSES_FILE), 'utf8')) as object,
    );
    return new Map(rows.map(([id, addresses]) => [Number(id), (addresses as unknown[]).map(String)]));
  } catch {
    return new Map();
  }
}

/** Stores the addresses that a node has learned. */
export function writeAddresses(directory: string, addresses: KnownAddresses): Promise<void> {
  return replaceFile(
    join(directory, ADDRESSES_FILE),
    `${JSON.stringify(Object.fromEntries(addresses), undefined, 2)}\n`,
  );
}
