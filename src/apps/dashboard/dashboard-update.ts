/** Events that the server streams to the page. The page has no other source of information about the cluster. */

import type { ListChange } from './list-change.ts';

/** Urgency of a problem: `sick` needs attention now, `warning` needs it soon, and `fine` needs none. */
export type Health = 'sick' | 'warning' | 'fine';

export interface NodeRow {
  /** Address that was polled; unique among the rows. */
  readonly address: string;
  /** Set if the dashboard reaches the node only through this endpoint. */
  readonly relayedBy?: string;
  /** Name such as `n1`; empty if it is not known. */
  readonly name: string;
  readonly health: Health;
  /** Role of the node, such as `leader`, or the reason why it does not respond. */
  readonly state: string;
  /** Problems, one sentence each. */
  readonly notes: readonly string[];
  /** Whether the node was put into maintenance mode with `npx kvorum member hold`. */
  readonly isHeld?: true;
  /** Number of committed entries that this node has not applied. Undefined if it does not respond. */
  readonly behind: number | undefined;
  /** Bytes of all records. */
  readonly stateBytes: number | undefined;
  /** With values on disk: the used bytes and the limit of the memory, and of the values. */
  readonly limits?: Readonly<Record<'memory' | 'disk', readonly [bytes: number, bytesMax: number]>>;
  readonly release: string;
  /** Uptime in whole units, such as `3 h`. */
  readonly uptime: string;
}

export interface ServiceRow {
  /** Name of the service; unique among the rows. */
  readonly name: string;
  readonly health: Health;
  readonly passing: number;
  readonly draining: number;
  readonly critical: number;
  /** Reasons why instances take no requests, one sentence each. At most `notesMax` of them. */
  readonly notes: readonly string[];
}

/** A service that has a route, but no instance that accepts requests. */
export interface UnservedRow {
  readonly service: string;
  /** `warning` if each of its routes has another destination that works. */
  readonly health: Health;
  /** Patterns of its first routes. */
  readonly routes: readonly string[];
  readonly routeCount: number;
}

/** One-sentence summary of the cluster's state. */
export interface Summary {
  readonly health: Health;
  readonly text: string;
  /** What the viewer has no permission to see. The text says nothing about these. */
  readonly denied?: readonly ('nodes' | 'services')[];
  /** The dashboard's own endpoints, for the commands that it shows to a viewer who may not see the nodes. */
  readonly endpoints?: readonly string[];
  /** Set while no node responds, so that nothing else on the page is known to be current. */
  readonly isUnreachable?: true;
  /** Id of the cluster; absent while no node responds. */
  readonly cluster?: string;
  /** Index of the last committed entry, from which the page computes writes per second. */
  readonly commitIndex: number;
}

/** One event of the stream. Absent fields have not changed. */
export interface DashboardUpdate {
  /** Version of the page files that this server serves. It is sent only in the first event of a connection. */
  readonly page?: string;
  /** Sent with `page` if the server runs SQL. */
  readonly hasSql?: true;
  /** If set, the page discards its list of services. This event and the following ones carry the new list. */
  readonly anew?: true;
  /** If it differs from the page's, data was erased or the viewer's permissions changed: the page discards its view's data. */
  readonly epoch?: string;
  readonly summary?: Summary;
  /** All nodes. */
  readonly nodes?: readonly NodeRow[];
  /** All services that have a route but no healthy instance. */
  readonly unserved?: readonly UnservedRow[];
  /** Services that are new or have changed. */
  readonly services?: readonly ServiceRow[];
  /** Names of services that no longer have any instance. */
  readonly gone?: readonly string[];
  /** Data of the current view, by part name. The view's source on the server defines the parts. */
  readonly parts?: Readonly<Record<string, unknown>>;
  /** Diffs for those entries of `parts` that are lists, by part name. */
  readonly lists?: Readonly<Record<string, ListChange>>;
  /** Whether more events follow immediately. A newly loaded page waits until they have arrived. */
  readonly more: boolean;
}
