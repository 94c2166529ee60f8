import type { StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import type { Link } from '../connections/link.ts';
import type { Target } from '../target/resolve-target.ts';

/** The links (connections to nodes) on which calls are sent. */
export interface CallLinks {
  /** A link to any node. */
  readonly current: Link | undefined;
  /** The link to the leader. */
  readonly leader: Link | undefined;
  readonly endpoints: readonly string[];
  readonly target: Target;
  readonly failures: LinkFailures;
  /** Starts connecting, unless a connection attempt is already in progress. */
  open(): void;
  /**
   * Records that the current node cannot serve requests now.
   *
   * @param leader - the leader that the node reported, if any
   */
  markUnavailable(leader: NodeId | undefined): void;
}

/** Why the client has no link to a node or to the leader. A connection for follower reads sets only `lastFailure`. */
export interface LinkFailures {
  /** Why the last connection failed or closed; undefined once a new connection has succeeded. */
  readonly lastFailure: StoreError | undefined;
  /** Address of the leader, as reported by the current node; undefined if that node knows no leader. */
  readonly leaderAddress?: string | undefined;
  /** Whether a node refuses this client, or belongs to another cluster. */
  readonly isRefused?: boolean;
  /** Set if a different cluster now responds at this client's endpoints. */
  readonly replaced?: StoreError | undefined;
  /** Why there is no link to the leader that the current node reports; undefined if unknown. */
  readonly leaderFailure?: StoreError | undefined;
}
