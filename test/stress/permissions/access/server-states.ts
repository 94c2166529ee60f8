/** The states of its cluster and of its own credentials in which every server other than a node is tested. */

import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../../src/lib/base/version.ts';
import { IS_THOROUGH } from '../../../support/cases.ts';
import type { DisturbedCluster } from './disturbed-cluster.ts';
import { sampleSubsets } from './sample-subsets.ts';

export interface ServerState {
  /** Size of the cluster; 1 by default. */
  readonly nodes?: number;
  readonly starts?: 'before authentication' | 'after the disturbance';
  /** Begins the state, which `DisturbedCluster.heal` ends. */
  readonly disturb?: (cluster: DisturbedCluster) => unknown;
  /** What the cluster refuses the server itself. After any other disturbance, the cluster is unavailable. */
  readonly refuses?: 'permissions' | 'credentials';
}

export type StateName =
  | 'healthy'
  | 'started before `auth enable`'
  | 'without its own permissions'
  | 'with its own user disabled'
  | 'with a paused cluster'
  | 'without a quorum'
  | 'in an outage'
  | 'started during an outage';

export const SERVER_STATES: Readonly<Record<StateName, ServerState>> = {
  healthy: {},
  'started before `auth enable`': { starts: 'before authentication' },
  'without its own permissions': {
    disturb: (cluster) => cluster.changeServerUser({ roles: ['observer'] }),
    refuses: 'permissions',
  },
  'with its own user disabled': {
    disturb: (cluster) => cluster.changeServerUser({ active: false }),
    refuses: 'credentials',
  },
  'with a paused cluster': { disturb: (cluster) => cluster.blockEntries(1) },
  'without a quorum': { nodes: 2, disturb: (cluster) => cluster.stop(2) },
  'in an outage': { disturb: (cluster) => cluster.stop(1) },
  'started during an outage': { starts: 'after the disturbance', disturb: (cluster) => cluster.stop(1) },
};

const NAMES = Object.keys(SERVER_STATES) as readonly StateName[];
const APPS = ['shop', 'dashboard', 'etcd', 'api'] as const;

/** Returns the states to test. Outside the daily run, the seed chooses one state of one server besides `healthy`. */
export function appStates(app: (typeof APPS)[number]): readonly StateName[] {
  const pairs = APPS.flatMap((each) => NAMES.slice(1).map((state) => [each, state] as const));
  return ['healthy', ...choose(pairs, 1).flatMap(([each, state]) => (each === app ? [state] : []))];
}

/**
 * For a server that caches decisions: returns the disturbances that each test passes through, and its cluster's protocol.
 * Only a test's first state finds the former callers' decisions untouched, so the daily run has a test for each.
 */
export function orderedStates(): [readonly StateName[], number][] {
  if (!IS_THOROUGH) return [[['in an outage', 'with its own user disabled'], PROTOCOL_VERSION]];
  const disturbed = NAMES.filter((name) => SERVER_STATES[name].disturb !== undefined);
  return [
    ...disturbed.map((name): [StateName[], number] => [[name], PROTOCOL_VERSION]),
    [['in an outage'], PROTOCOL_VERSION_MIN],
  ];
}

export function nodesFor(names: readonly StateName[]): number {
  return Math.max(...names.map((name) => SERVER_STATES[name].nodes ?? 1));
}

/** Returns all items in the daily run, and otherwise `count` that the seed chooses. */
export function choose<Item>(items: readonly Item[], count: number): readonly Item[] {
  if (IS_THOROUGH) return items;
  return sampleSubsets(items, { size: count, count: 1 })[0]!;
}
