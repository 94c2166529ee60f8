import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';

/**
 * Returns `count` shuffled subsets of `size` items each. The same `SEED` and arguments give the same subsets.
 * Unlike `fc.sample`, it is synchronous.
 */
export function sampleSubsets<Item>(
  items: readonly Item[],
  { size, count }: { readonly size: number; readonly count: number },
): Item[][] {
  const random = new SeededRandom(Number(process.env['SEED']));
  return Array.from({ length: count }, () => {
    const remaining = [...items];
    return Array.from(
      { length: size },
      () => remaining.splice(random.integer(0, remaining.length - 1), 1)[0]!,
    );
  });
}
