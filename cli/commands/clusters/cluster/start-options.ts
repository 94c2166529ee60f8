import { resolve } from 'node:path';
import { InvalidArgumentError } from 'commander';
import { PORT_MAX, wholeParser } from '../../../input/parsers.ts';
import type { IdentityFlags } from '../backup/key-flags.ts';
import type { ClusterFlags } from './run.ts';

export const DEFAULT_PORT = 7401;
export const DEFAULT_NODES = 3;

/** Flags that select or create a local cluster. */
export interface OpenFlags extends ClusterFlags {
  /** Number of nodes; undefined means the number saved in the cluster directory, or the default. */
  readonly nodes?: number;
  /** First port; undefined means the port saved in the cluster directory, or the default. */
  readonly port?: number;
  /** Modules that export custom state machines; undefined means the modules saved in the cluster directory. */
  readonly machine?: readonly string[];
}

export interface StartFlags extends OpenFlags, IdentityFlags {
  /** Backup from which to create the cluster. */
  readonly from?: string;
  /** Whether to serve a shop as well. */
  readonly shop?: boolean;
  /** Whether to start a Consul-compatible agent; undefined means as at the last start. */
  readonly consul?: boolean;
  /** Whether to start an etcd-compatible server beside each node. */
  readonly etcd?: boolean;
  readonly detach?: boolean;
  /** Number of progress steps that `npm start` has already reported before it runs `kvorum cluster start`. */
  readonly stepsDone: number;
}

/** Returns the flags to pass to every node at each start, or undefined to keep the flags saved in the cluster directory. */
export function nodeFlags({ machine }: OpenFlags): readonly string[] | undefined {
  return machine?.map((file) => `--machine=${resolve(file)}`);
}

/** Parses the number of nodes of a new cluster: 1, 3 or 5. */
export function parseNodes(text: string): number {
  if (['1', '3', '5'].includes(text)) return Number(text);
  throw new InvalidArgumentError('It must be 1, 3 or 5.');
}

/** Parses a port from 1 to 65535. */
export const parsePort: (text: string) => number = wholeParser(1, PORT_MAX);
