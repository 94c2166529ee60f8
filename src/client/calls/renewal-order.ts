import { isDeepStrictEqual } from 'node:util';
import { MultiMap } from '../../lib/base/multi-map.ts';

/** Marks a renewal that must not overtake queued calls. Symbols are not encoded, so no node sees it. */
export const IN_ORDER: unique symbol = Symbol('in order');
/** Marks a renewal that the application has asked for, and that shares its command with no other. */
export const SINGLE: unique symbol = Symbol('single');

/**
 * The pending commands that keep their order, by their subject, such as a lease. A renewal overtakes them only if all
 * have the same effect as it has. Without that exception, periodic renewals could follow each other for ever.
 */
export class RenewalOrder<Subject> {
  readonly #pending = new MultiMap<Subject, { readonly effect: unknown }>();

  mustFollow(subject: Subject, effect: unknown): boolean {
    for (const earlier of this.#pending.get(subject))
      if (!isDeepStrictEqual(earlier.effect, effect)) return true;
    return false;
  }

  /** Records a command until it completes. */
  async track<T>(subject: Subject, effect: unknown, command: Promise<T>): Promise<T> {
    const entry = { effect };
    this.#pending.add(subject, entry);
    try {
      return await command;
    } finally {
      this.#pending.delete(subject, entry);
    }
  }
}

/** Returns a renewal that keeps its position among the client's writes. */
export function keepInOrder<Command extends object>(renewal: Command): Command {
  return { ...renewal, [IN_ORDER]: true };
}
