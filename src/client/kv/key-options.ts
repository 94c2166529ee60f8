/** The options of the methods on keys. */

import type { KvFilter } from '../../core/machine/store/keys/kv-types.ts';
import { type OptionSpec, READ_OPTIONS, type Signature, WRITE_OPTIONS } from '../calls/option-names.ts';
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

export const PUT: OptionSpec<PutOptions> & Signature & { readonly optionsAt: number } = {
  call: 'put()',
  effect: 'write',
  optionsAt: 2,
  unknown: 'warn',
  known: { ...WRITE_OPTIONS, ...PUT_FIELDS },
};
export const COMPARE_AND_SET: typeof PUT = { ...PUT, call: 'compareAndSet()', optionsAt: 3 };
export const PUT_OPERATION: OptionSpec<Omit<PutOptions, keyof CallOptions>> & Signature = {
  call: 'op.put()',
  effect: 'write',
  optionsAt: 2,
  unknown: 'warn',
  known: PUT_FIELDS,
};
export const DELETE: OptionSpec<DeleteOptions> & Signature & { readonly optionsAt: number } = {
  call: 'delete()',
  effect: 'destructive',
  selects: 'one',
  optionsAt: 1,
  unknown: 'warn',
  known: { ...WRITE_OPTIONS, previous: true },
};
export const COMPARE_AND_DELETE: typeof DELETE = { ...DELETE, call: 'compareAndDelete()', optionsAt: 2 };
export const GET: OptionSpec<RevisionOptions> & Signature & { readonly optionsAt: number } = {
  call: 'get()',
  effect: 'read',
  optionsAt: 1,
  unknown: 'warn',
  known: AT_REVISION,
};
export const RANGE: OptionSpec<RangeOptions> & Signature = {
  call: 'range()',
  effect: 'read',
  optionsAt: 1,
  unknown: 'warn',
  known: { ...PAGE, ...FILTER, reverse: true, sortBy: true },
};
export const RANGE_OPERATION: OptionSpec<Omit<RangeOptions, keyof ReadOptions>> & Signature = {
  call: 'op.range()',
  effect: 'read',
  optionsAt: 1,
  unknown: 'warn',
  known: { ...FILTER, revision: true, limit: true, keysOnly: true, reverse: true, sortBy: true },
};
export const SCAN: OptionSpec<RangeOptions & ScanOptions> & Signature = {
  call: 'scan()',
  effect: 'read',
  optionsAt: 1,
  unknown: 'warn',
  known: { ...RANGE.known, snapshot: true },
};
export const LIST: OptionSpec<ListOptions> & Signature = {
  call: 'list()',
  effect: 'read',
  optionsAt: 1,
  unknown: 'warn',
  known: { ...PAGE, snapshot: true, delimiter: true },
};
export const COUNT: OptionSpec<RevisionOptions & KvFilter> & Signature = {
  call: 'count()',
  effect: 'read',
  optionsAt: 1,
  unknown: 'warn',
  known: { ...AT_REVISION, ...FILTER },
};
