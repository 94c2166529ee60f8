import { StoreError } from '../../lib/base/errors.ts';
import { formatHostPort } from '../../lib/text/format-host-port.ts';
import type { WelcomeFrame } from '../../wire/client-frames.ts';
import type { Link } from './link.ts';

/** An endpoint to probe. `address` is one of the addresses that its host name resolves to. */
export interface SurveyTarget {
  readonly endpoint: string;
  readonly address: string | undefined;
}

/**
 * Checks that a client's configured endpoints all belong to one cluster. Endpoints that are member addresses need no
 * probe, so most clients contact only one node.
 */
export class EndpointSurvey {
  readonly #given: readonly string[];
  readonly #responded = new Map<Link, WelcomeFrame>();
  readonly #probed = new Set<string>();

  constructor(given: readonly string[]) {
    this.#given = given;
  }

  get isEmpty(): boolean {
    return this.#responded.size === 0;
  }

  add(link: Link, welcome: WelcomeFrame): void {
    this.#responded.set(link, welcome);
  }

  /** Removes a node whose connection has closed. */
  delete(link: Link): void {
    this.#responded.delete(link);
  }

  /** Returns the nodes that have responded, leader first, and resets the survey. */
  take(): readonly (readonly [Link, WelcomeFrame])[] {
    const met = [...this.#responded].toSorted(
      ([, one], [, other]) => Number(leads(other)) - Number(leads(one)),
    );
    this.#responded.clear();
    this.#probed.clear();
    return met;
  }

  /** An error that names each endpoint's cluster, if the endpoints belong to several clusters. */
  get conflict(): StoreError | undefined {
    const clusters = new Set(Array.from(this.#responded.values(), ({ clusterId }) => clusterId));
    if (clusters.size < 2) return undefined;
    const places = Array.from(this.#responded, ([link, { clusterId }]) => `${nameOf(link)} to ${clusterId}`);
    const message = `the endpoints belong to different clusters: ${places.join(', ')}`;
    return new StoreError('CLUSTER_MISMATCH', message, {
      outcome: 'not-applied',
      advice: ONE_CLUSTER_ADVICE,
    });
  }

  /**
   * Returns whether a responding node lists the endpoint as a member. Lists from nodes that know no leader are
   * ignored, since the operator may have recovered the cluster from another node.
   */
  covers(endpoint: string): boolean {
    return [...this.#responded.values()].some(
      ({ leader, members }) => leader !== undefined && members.some(({ address }) => address === endpoint),
    );
  }

  /** Configured endpoints that have not responded and are not member addresses. */
  get silent(): readonly string[] {
    const reached = new Set(Array.from(this.#responded.keys(), ({ endpoint }) => endpoint));
    return this.#given.filter((endpoint) => !reached.has(endpoint) && !this.covers(endpoint));
  }

  /** Returns the targets whose cluster is still unknown. Each target is returned only once. */
  next(): readonly SurveyTarget[] {
    const unknown = this.silent.map((endpoint): SurveyTarget => ({ endpoint, address: undefined }));
    const others = Array.from(this.#responded.keys(), ({ endpoint, addresses }) =>
      addresses.others
        .filter((address) => !this.covers(atAddress(endpoint, address)))
        .map((address): SurveyTarget => ({ endpoint, address })),
    );
    return [...unknown, ...others.flat()].filter((target) => {
      const name = `${target.endpoint} ${target.address}`;
      return !this.#probed.has(name) && this.#probed.add(name);
    });
  }
}

/** Advice for endpoints that belong to several clusters. */
export const ONE_CLUSTER_ADVICE: string =
  'List the nodes of one cluster only. If one backup was started on several hosts, keep one of these nodes, and let the others join it with empty directories.';

function leads({ leader, nodeId }: WelcomeFrame): boolean {
  return leader === nodeId;
}

/** Formats the endpoint together with the resolved address that was connected to. */
function nameOf({ endpoint, addresses }: Link): string {
  const [address] = addresses.reached ?? [];
  return address === undefined ? endpoint : `${endpoint} (${address})`;
}

/** Returns the endpoint with its host name replaced by the address. */
export function atAddress(endpoint: string, address: string): string {
  return formatHostPort(address, Number(endpoint.slice(endpoint.lastIndexOf(':') + 1)));
}
