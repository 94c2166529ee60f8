import * as fc from 'fast-check';

/**
 * Generates values without bias, and shrinks them by a function of the value alone. Shrinking a schedule in the shape in
 * which it was generated would take many more runs, and keep steps that only that shape requires.
 */
export class ShrinkingArbitrary<T> extends fc.Arbitrary<T> {
  readonly #source: fc.Arbitrary<T>;
  readonly #simplify: (value: T) => Generator<T>;

  constructor(source: fc.Arbitrary<T>, simplify: (value: T) => Generator<T>) {
    super();
    this.#source = source;
    this.#simplify = simplify;
  }

  generate(random: fc.Random): fc.Value<T> {
    return this.#source.generate(random, undefined);
  }

  canShrinkWithoutContext(_value: unknown): _value is T {
    return false;
  }

  shrink(value: T): IteratorObject<fc.Value<T>> {
    return this.#simplify(value).map((each) => new fc.Value(each, undefined));
  }
}
