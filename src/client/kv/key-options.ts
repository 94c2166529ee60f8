/** The options of the methods on keys. */

import type { KvFilter } from '../../core/machine/store/keys/kv-types.ts';
import { type OptionSpec, READ_OPTIONS, WRITE_OPTIONS } from '../calls/option-names.ts';
import type { CallOptions, ReadOptions } from '../options.ts';
import type {
  DeleteOptions,
  ListOptions,
  PutOptions,
  RangeOptions,
  RevisionOptions,
  ScanOptions,
} from './key-types.ts';

const PUT_FIELDS = { fence: true, previous: true, ttlMs: true, lease: true, keepTtl: true } as const;
const AT_REVISION = { ...READ_OPTIONS, revision: true } as const;
const PAGE = { ...AT_REVISION, limit: true, keysOnly: true } as const;
const FILTER = {
  createRevisionMin: true,
  createRevisionMax: true,
  modRevisionMin: true,
  modRevisionMax: true,
} as const;

export const PUT: OptionSpec<PutOptions> = { call: 'put()', known: { ...WRITE_OPTIONS, ...PUT_FIELDS } };
export const PUT_OPERATION: OptionSpec<Omit<PutOptions, keyof CallOptions>> = {
  call: 'a put in a transaction',
  known: PUT_FIELDS,
};
export const DELETE: OptionSpec<DeleteOptions> = {
  call: 'delete()',
  known: { ...WRITE_OPTIONS, previous: true },
};
export const GET: OptionSpec<RevisionOptions> = { call: 'get()', known: AT_REVISION };
export const RANGE: OptionSpec<RangeOptions> = {
  call: 'range()',
  known: { ...PAGE, ...FILTER, reverse: true, sortBy: true },
};
export const RANGE_OPERATION: OptionSpec<Omit<RangeOptions, keyof ReadOptions>> = {
  call: 'op.range()',
  known: { ...FILTER, revision: true, limit: true, keysOnly: true, reverse: true, sortBy: true },
};
export const SCAN: OptionSpec<RangeOptions & ScanOptions> = {
  call: 'scan()',
  known: { ...RANGE.known, snapshot: true },
};
export const LIST: OptionSpec<ListOptions> = {
  call: 'list()',
  known: { ...PAGE, snapshot: true, delimiter: true },
};
export const COUNT: OptionSpec<RevisionOptions & KvFilter> = {
  call: 'count()',
  known: { ...AT_REVISION, ...FILTER },
};
