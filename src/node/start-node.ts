import { readOptions } from '../lib/base/read-options.ts';
import type { NodeConfig } from './config.ts';
import type { NodeOptions } from './node.ts';
import type { RunningNode } from './running-node.ts';

/**
 * Starts a node: one port, one data directory and one replica.
 *
 * The node's modules are loaded lazily by this call, so an application that only uses the client does not load them,
 * even when bundled.
 *
 * @throws StoreError CONFIG_INVALID, PORT_IN_USE, DIRECTORY_LOCKED, DIRECTORY_MISMATCH, LOG_CORRUPT, STATE_CORRUPT,
 *   AMNESIA, MEMBER_REMOVED, DISK_FULL, DISK_FAILED
 */
export async function startNode(settings: NodeConfig, options: NodeOptions = {}): Promise<RunningNode> {
  const known = { log: true, waitsForAddress: 'boolean', openStorages: true } as const;
  options = readOptions(arguments, { call: 'startNode()', at: 1, known });
  const node = await import('./node.ts');
  return node.startNode(settings, options);
}
