import { InvalidArgumentError } from 'commander';
import type { WantedLine } from '../../../../src/core/machine/features/shop/shop-types.ts';

/** An order line as the user types it. Its `sku` field may also hold a product id. */
export type SkuLine = Extract<WantedLine, { readonly sku: string }>;

/** Collects arguments such as `mug-1` or `mug-1:2`. The part after the last colon is the quantity if it is a number. */
export function collectLines(text: string, before: readonly SkuLine[] | undefined): readonly SkuLine[] {
  const [, sku = text, quantity = '1'] = /^(.*):(\d{1,15})$/s.exec(text) ?? [];
  if (sku === '') throw new InvalidArgumentError('It must be an article number, such as mug-1 or mug-1:2.');
  return [...(before ?? []), { sku, quantity: Number(quantity) }];
}
