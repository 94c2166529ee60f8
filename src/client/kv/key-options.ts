/** The options of the methods on keys. */

import type { KvFilter } from '../../core/machine/store/keys/kv-types.ts';
import type { Rules } from '../../lib/base/read-fields.ts';
import { READ_OPTIONS, WRITE_OPTIONS } from '../calls/option-rules.ts';
import type { CallOptions } from '../options.ts';
import type { DeleteOptions, PutOptions, RevisionOptions, ScanOptions } from './key-types.ts';

/** The options of a put that has no call and no result of its own. */
export const PUT_FIELDS: Rules<Omit<PutOptions, keyof CallOptions | 'previous'>> = {
  fence: true,
  ttlMs: 'notNull',
  lease: 'notNull',
  keepTtl: 'boolean',
};
export const DELETE_OPTIONS: Rules<DeleteOptions> = { ...WRITE_OPTIONS, previous: 'boolean' };
export const PUT_OPTIONS: Rules<PutOptions> = { ...DELETE_OPTIONS, ...PUT_FIELDS };
export const REVISION_OPTIONS: Rules<RevisionOptions> = { ...READ_OPTIONS, revision: true };
export const FILTER_OPTIONS: Rules<KvFilter> = {
  createRevisionMin: true,
  createRevisionMax: true,
  modRevisionMin: true,
  modRevisionMax: true,
};
export const PAGING_OPTIONS: Rules<Omit<ScanOptions, keyof KvFilter | 'reverse'>> = {
  ...REVISION_OPTIONS,
  pageSize: 'number',
  keysOnly: 'boolean',
  snapshot: 'boolean',
};
