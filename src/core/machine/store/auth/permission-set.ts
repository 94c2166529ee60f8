import { byteOrder } from '../../../../lib/base/binary-string.ts';
import { partitionPoint } from '../../../../lib/base/partition-point.ts';
import type { Permission, Verb } from '../../framework/requests.ts';
import { LEASES } from '../keys/lease-requests.ts';
import { EVERYTHING } from './auth-types.ts';
import { withInspection } from './permission-names.ts';

type Table = Readonly<Record<Verb, ReadonlyMap<string, Spans>>>;

/** A key range from `from` (inclusive) to `to` (exclusive; unbounded if omitted). */
export interface Span {
  readonly from: string;
  readonly to?: string | undefined;
}

/** The combined permissions of all of a user's roles. */
export class PermissionSet {
  readonly #table: Table;

  constructor(granted: readonly Permission[]) {
    const permissions = withInspection(granted);
    this.#table = {
      read: spansOf(permissions.filter(({ may }) => may !== 'write')),
      write: spansOf(withLeases(permissions.filter(({ may }) => may !== 'read'))),
      own: spansOf(permissions.filter(({ may }) => may === 'own')),
    };
  }

  hasKey(machine: string, may: Verb, key: string): boolean {
    const spans = this.#table[may];
    return spans.get(machine)?.hasKey(key) === true || spans.has(EVERYTHING);
  }

  /** @param to - undefined if the range is unbounded */
  hasRange(machine: string, may: Verb, from: string, to: string | undefined): boolean {
    const spans = this.#table[may];
    return spans.get(machine)?.hasRange(from, to) === true || spans.has(EVERYTHING);
  }

  /** Whether the user has no permissions at all. */
  get isEmpty(): boolean {
    return this.#table.read.size + this.#table.write.size === 0;
  }
}

/** Adds the permission to use leases, which every writer needs. */
function withLeases(permissions: readonly Permission[]): readonly Permission[] {
  return permissions.length === 0
    ? permissions
    : [...permissions, { machine: LEASES, may: 'write', from: '' }];
}

function spansOf(permissions: readonly Permission[]): ReadonlyMap<string, Spans> {
  const names = new Set(permissions.map(({ machine }) => machine));
  return new Map(
    Array.from(names, (name) => [name, new Spans(permissions.filter(({ machine }) => machine === name))]),
  );
}

/**
 * A set of keys, stored as sorted key ranges. Adjacent and overlapping ranges are merged, so that `hasRange` also
 * accepts a range that is covered only by several permissions together.
 */
export class Spans {
  readonly #spans: readonly Span[];

  constructor(spans: readonly Span[]) {
    const merged: Span[] = [];
    for (const span of spans.toSorted((one, other) => byteOrder(one.from, other.from))) {
      const last = merged.at(-1);
      if (last === undefined || isBefore(last.to, span.from)) merged.push(span);
      else merged[merged.length - 1] = { from: last.from, to: later(last.to, span.to) };
    }
    this.#spans = merged;
  }

  hasKey(key: string): boolean {
    const span = this.#lastFrom(key);
    return span !== undefined && (span.to === undefined || key < span.to);
  }

  /** Returns whether the set contains every key of a range. An empty range is treated like its first key. */
  hasRange(from: string, to: string | undefined): boolean {
    const span = this.#lastFrom(from);
    if (span === undefined) return false;
    if (span.to === undefined) return true;
    return to !== undefined && from < span.to && to <= span.to;
  }

  /** Returns the last key range that starts at or before `key`. */
  #lastFrom(key: string): Span | undefined {
    return this.#spans[partitionPoint(this.#spans, ({ from }) => from <= key) - 1];
  }
}

function isBefore(to: string | undefined, from: string): boolean {
  return to !== undefined && to < from;
}

function later(one: string | undefined, other: string | undefined): string | undefined {
  if (one === undefined || other === undefined) return undefined;
  return one > other ? one : other;
}
