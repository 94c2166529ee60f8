import type { Permission } from '../../../src/core/machine/framework/requests.ts';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { BOUNDS, KEYS } from './edges.ts';
import type { Need } from './rules.ts';

/** A request as a client sends it, with the permissions it requires according to the manual. */
export interface GeneratedRequest {
  readonly body: object;
  readonly need: Need;
}

/** One generator per request kind. A new kind does not compile until it has a generator. */
export type RequestGenerators<Kind extends string> = Readonly<Record<Kind, (draw: Draw) => GeneratedRequest>>;

/** The parts of a store's contents that requests can refer to. */
export interface Content {
  /** Keys and locks attached to each lease, by lease id. */
  readonly leases: ReadonlyMap<
    string,
    { readonly keys: readonly string[]; readonly locks: readonly string[] }
  >;
  /** All permissions of each role, including those of the roles it includes. */
  readonly roles: ReadonlyMap<string, readonly Permission[]>;
  readonly users: ReadonlyMap<string, readonly Permission[]>;
  /** Users who have a password. */
  readonly withPassword: ReadonlySet<string>;
  /** Names of each user's roles. */
  readonly granted: ReadonlyMap<string, readonly string[]>;
}

export const VALUE: Uint8Array = new Uint8Array([1]);

/** Generates random parts of requests, mostly at the boundaries of ranges. */
export class Draw {
  readonly random: SeededRandom;
  readonly content: Content;
  /** User who sends the request. */
  readonly user: string;

  constructor(random: SeededRandom, content: Content, user: string) {
    this.random = random;
    this.content = content;
    this.user = user;
  }

  pick<T>(items: readonly T[]): T {
    return this.random.pick(items);
  }

  chance(probability: number): boolean {
    return this.random.chance(probability);
  }

  key(): string {
    return this.pick(KEYS);
  }

  /** Returns a range as a pair of fields. Half of the ranges with two bounds are empty. */
  range(): { readonly from: string; readonly to?: string } {
    const from = this.pick(BOUNDS);
    return this.chance(0.3) ? { from } : { from, to: this.pick(BOUNDS) };
  }

  lease(): string {
    return this.chance(0.1) ? 'no-lease' : this.pick([...this.content.leases.keys()]);
  }

  role(): string {
    return this.chance(0.05) ? 'no-role' : this.pick([...this.content.roles.keys()]);
  }

  /** Returns a random subset of the given fields. */
  some<T extends object>(fields: T, probability = 0.3): Partial<T> {
    return Object.fromEntries(Object.entries(fields).filter(() => this.chance(probability))) as Partial<T>;
  }
}

/** Returns a generator for a request whose required permissions do not depend on its fields. */
export function fixedRequest(need: Need, fields: object = {}): () => GeneratedRequest {
  return () => ({ body: fields, need });
}
