import type { MemberAddress } from '../../wire/client-frames.ts';

/** How to start a node. Id, cluster and address may be left out if the directory already stores them. */
export interface LaunchOptions {
  readonly id?: number;
  readonly members?: readonly MemberAddress[];
  /** `host:port` of all nodes. The node decides automatically whether to bootstrap the cluster or to join it. */
  readonly hosts?: readonly string[];
  readonly clusterId?: string;
  readonly dir: string;
  readonly listen?: string;
  readonly address?: string;
  readonly port?: number;
  /** `host:port` of some nodes of the cluster to join, separated by commas. */
  readonly join?: string;
  readonly replace?: number;
  readonly learner?: boolean;
  /** Whether the node replaces a member that has been unresponsive for `after` ms. */
  readonly spare?: boolean;
  readonly after?: number;
  readonly reportOnly?: boolean;
  /** How long to keep trying to join, in ms. */
  readonly joinTimeout: number;
  readonly tickMs: number;
  readonly electionMs: number;
  readonly heartbeatMs: number;
  readonly clockDriftMax?: number;
  readonly valueBytesMax?: number;
  readonly limit?: Readonly<Record<string, number>>;
  readonly allowOrigin?: readonly string[];
  readonly machine?: readonly string[];
  readonly allowFaults?: boolean;
  readonly rebuild?: boolean;
  readonly valuesOnDisk?: boolean;
  /** Number of nodes that share this host's memory. */
  readonly nodesPerHost?: number;
  /** File to which the node writes the address on which it listens. */
  readonly listenFile?: string;
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tls?: 'accept' | 'require';
  readonly caKey?: string;
  /** See `NodeConfig.trustedNetwork`. */
  readonly trustedNetwork?: boolean;
  /** File that holds this node's join token. */
  readonly tokenFile?: string;
}
