import { InvalidArgumentError, Option } from 'commander';
import type { ShopMeta } from '../../../../src/core/machine/features/shop/meta.ts';
import { isRecord } from '../../../../src/lib/base/is-object.ts';
import { tryOr } from '../../../../src/lib/base/try-or.ts';

export interface MetaFlag {
  readonly meta?: ShopMeta;
}

const HELP = {
  new: 'your own data, as a JSON object of at most 4 KiB',
  replace: 'replace your own data by this JSON object; {} removes it',
  merge: "merge the fields of this JSON object into the order's own data",
};

/** Returns the flag `--meta`. */
export function metaOption(use: keyof typeof HELP): Option {
  return new Option('--meta <json>', HELP[use]).argParser((text) => {
    const meta = tryOr<unknown>(() => JSON.parse(text), undefined);
    if (!isRecord(meta)) throw new InvalidArgumentError(`Expected a JSON object, such as '{"gift":true}'.`);
    return meta;
  });
}
