import { execFileSync } from 'node:child_process';
import { zooKeeperVersion } from './zookeeper.ts';

/** The stores that Kvorum is compared with, if they are installed. */
export const PEER_NAMES = ['etcd', 'zookeeper'] as const;
export type PeerName = (typeof PEER_NAMES)[number];

/** A store that is installed. */
export interface Peer {
  readonly name: PeerName;
  readonly version: string;
}

/** Returns those of the named peers that are installed. */
export function installedPeers(names: readonly PeerName[]): readonly Peer[] {
  return names.flatMap((name) => {
    const version = name === 'zookeeper' ? zooKeeperVersion() : versionOf(name);
    return version === undefined ? [] : { name, version };
  });
}

/** Returns the version that a program prints; undefined if it is not installed. */
function versionOf(program: string): string | undefined {
  try {
    const output = execFileSync(program, ['--version'], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    return /\d+\.\d+\.\d+/.exec(output)?.[0];
  } catch {
    return undefined;
  }
}
