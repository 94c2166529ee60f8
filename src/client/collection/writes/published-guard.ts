import type { DocumentKey } from '../../../core/machine/features/collection/collection-types.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { withKey } from '../collection-errors.ts';
import { nested } from '../plain-objects.ts';
import type { ShapeIssue } from '../shape/check-shape.ts';
import type { CounterBounds } from '../shape/counter-rules.ts';
import { type PublishedShapes, STALE } from '../shape/published-shapes.ts';
import { isNumeric, shapeAt } from '../shape/shape-variants.ts';

/** How a tool words the refusals of an opened collection. */
export interface GuardWording {
  /** Names the tool's ways to write nevertheless. */
  readonly advice?: string;
  /** Receives the issues of a forced write. */
  readonly warn?: (message: string) => void;
}

const ADVICE =
  'Correct the document, write through `client.collection(definition)`, or pass `force: true` to collections.open().';

/** Keeps a write without the definition from storing what the definition would not, as far as its published shapes tell. */
export class PublishedGuard {
  readonly #shapes: PublishedShapes;
  readonly #options: GuardWording & { readonly force: boolean };

  constructor(shapes: PublishedShapes, options: GuardWording & { readonly force: boolean }) {
    this.#shapes = shapes;
    this.#options = options;
  }

  /** Whether a write of this text needs no look at the stored document, whatever that is. */
  allowsAnywhere(text: string): boolean {
    return this.#shapes.checkWrite(JSON.parse(text), undefined).length === 0;
  }

  /**
   * Checks the change from one document's text to another.
   *
   * @throws StoreError BAD_REQUEST
   */
  check(key: DocumentKey, text: string, stored: string | undefined): void {
    this.#report(key, this.#shapes.checkWrite(JSON.parse(text), stored && JSON.parse(stored)));
  }

  /**
   * Checks an increment that the cluster applies, and returns the bounds that it must keep there.
   *
   * @throws StoreError BAD_REQUEST
   */
  checkIncrement(key: DocumentKey, field: string, by: number): CounterBounds | undefined {
    const path = field.split('.');
    // The summand stands for the sum, whose kind it has. Only the cluster can check the bounds.
    const issues = this.#shapes.checkWrite(nested(path, by), nested(path, null));
    this.#report(
      key,
      issues.filter(({ rule }) => rule !== 'bounds'),
    );
    return this.#options.force ? undefined : this.#shapes.boundsAt(field);
  }

  /** @throws StoreError BAD_REQUEST if the collection has derived fields, so that no new document can pass */
  requireNoDerivation(): void {
    if (this.#shapes.derivesFields) this.#report(undefined, [STALE]);
  }

  /** Whether the shapes list the values of a number, so that only a write that reads can check a sum. */
  listsValuesOf(field: string): boolean {
    return shapeAt(this.#shapes.united, field).some(
      (variant) => isNumeric(variant) && variant.values !== undefined,
    );
  }

  #report(key: DocumentKey | undefined, issues: readonly ShapeIssue[]): void {
    const { force, warn, advice = ADVICE } = this.#options;
    if (issues.length === 0) return;
    if (force) return issues.forEach(({ message }) => warn?.(message));
    const message = issues.map((issue) => issue.message).join('; ');
    throw withKey(new StoreError('BAD_REQUEST', message, { outcome: 'not-applied', advice }), key);
  }
}
