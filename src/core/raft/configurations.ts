import { assert, present } from '../../lib/base/assert.ts';
import type { Index, NodeId } from '../../lib/base/flavor.ts';
import { decodeConfiguration } from './configuration-codec.ts';
import type { Configuration } from './configuration.ts';
import type { Entry } from './entry.ts';
import { Membership } from './membership.ts';

/** A configuration, and a log index at which it is already in effect; 0 if no entry contains the configuration. */
export interface IndexedConfiguration {
  readonly index: Index;
  readonly configuration: Configuration;
}

interface RememberedConfiguration extends IndexedConfiguration {
  readonly membership: Membership;
}

/**
 * The configurations in one node's log: the newest that is known to be committed, and all later ones.
 *
 * A node uses the newest configuration as soon as it is in the log, committed or not (thesis, section 4.1). If nodes
 * waited for the commit, they would not know when other nodes start to use that configuration. Two disjoint majorities
 * could then decide at the same time.
 *
 * A leader starts no other change until the current one is committed, so the majorities of consecutive configurations
 * always overlap. If a later leader truncates a configuration entry, the previous configuration takes effect again.
 */
export class Configurations {
  /** Ascending by index. Only the first may be committed. */
  #history: RememberedConfiguration[];

  constructor(restored: IndexedConfiguration, entries: readonly Entry[]) {
    this.#history = [withMembership(restored)];
    this.appended(entries);
  }

  /** The configuration in use: the newest in the log. */
  get current(): IndexedConfiguration {
    return this.#newest;
  }

  get membership(): Membership {
    return this.#newest.membership;
  }

  /**
   * Whether the node is a voter in the last committed configuration or any later one. The cluster may need a removed
   * node as leader until the removal is known to be committed (thesis, section 4.2.2, figure 4.6).
   */
  mayVote(id: NodeId): boolean {
    return this.#history.some(({ membership }) => membership.isVoter(id));
  }

  /** Records the configurations found in newly appended log entries. */
  appended(entries: readonly Entry[]): void {
    for (const { kind, index, data } of entries) {
      if (kind !== 'configuration') continue;
      assert(index > this.#newest.index, 'configurations come in the order of the log');
      this.#history.push(withMembership({ index, configuration: decodeConfiguration(data) }));
    }
  }

  /** Removes the configurations from `index` on, because their entries were truncated. */
  truncatedFrom(index: Index): void {
    this.#history = this.#history.filter((each, at) => at === 0 || each.index < index);
    assert(this.#newest.index < index, 'a committed configuration is never cut off');
  }

  /** Records that the log is committed up to `index`, and discards the configurations before the newest committed one. */
  committedTo(index: Index): void {
    const newest = this.#history.findLastIndex((each) => each.index <= index);
    if (newest > 0) this.#history = this.#history.slice(newest);
  }

  /** Replaces the committed configuration with a snapshot's. With `keepsLog`, later configurations in the log are kept. */
  installed(installed: IndexedConfiguration, { keepsLog }: { readonly keepsLog: boolean }): void {
    const behind = keepsLog ? this.#history.filter(({ index }) => index > installed.index) : [];
    this.#history = [withMembership(installed), ...behind];
  }

  get #newest(): RememberedConfiguration {
    return present(this.#history.at(-1), 'there is at least one configuration');
  }
}

function withMembership({ index, configuration }: IndexedConfiguration): RememberedConfiguration {
  return { index, configuration, membership: new Membership(configuration) };
}
