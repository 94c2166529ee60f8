/** Field schemas shared by several shop routes. */

import {
  Type,
  type TArray,
  type TInteger,
  type TObject,
  type TOptional,
  type TSchema,
  type TString,
  type TUnsafe,
} from 'typebox';
import type { ShopMeta } from '../../core/machine/features/shop/meta.ts';
import type { WantedLine } from '../../core/machine/features/shop/order-types.ts';
import { RAW_EMAIL_PATTERN } from '../../core/machine/features/shop/shop-fields.ts';
import {
  DISPLAY_NAME_LENGTH_MAX,
  EMAIL_LENGTH_MAX,
  IDEMPOTENCY_KEY_LENGTH_MAX,
  META_BYTES_MAX,
  ORDER_LINES_MAX,
  PASSWORD_LENGTH_MAX,
  PRICE_MINOR_MAX,
  QUANTITY_MAX,
  SKU_LENGTH_MAX,
  TOTAL_MINOR_MAX,
  USER_NAME_LENGTH_MAX,
} from '../../core/machine/features/shop/shop-limits.ts';
import { PASSWORD_LENGTH_MIN, type PasswordPolicy } from './password-policy.ts';

const PAGE_DEFAULT = 20;
const PAGE_MAX = 100;

/** Schema option that rejects unknown fields. */
export const STRICT: { readonly additionalProperties: false } = { additionalProperties: false };

export const TIME: TString = Type.String({ format: 'date-time' });
export const ID: TInteger = Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER });

export const USER_NAME: TString = Type.String({
  maxLength: USER_NAME_LENGTH_MAX,
  pattern: '^[A-Za-z0-9][A-Za-z0-9._-]*$',
  description: 'letters a to z, digits, dots, dashes and underscores; for other characters, use displayName',
  examples: ['ada'],
});
export const DISPLAY_NAME: TString = Type.String({
  maxLength: DISPLAY_NAME_LENGTH_MAX,
  description: 'Name to show to people, in any script',
});
export const EMAIL: TString = Type.String({
  maxLength: EMAIL_LENGTH_MAX,
  pattern: RAW_EMAIL_PATTERN.source,
  description: 'an address such as ada@example.org; surrounding spaces are ignored',
  examples: ['ada@example.org'],
});
export const LOGIN_NAME: TString = Type.String({
  minLength: 1,
  maxLength: EMAIL_LENGTH_MAX,
  description: 'Name or email address',
  examples: ['ada'],
});
export const PASSWORD: TString = Type.String({ minLength: 1, maxLength: PASSWORD_LENGTH_MAX });

/** Returns the schema of a new password. */
export function newPassword({ minPasswordLength = PASSWORD_LENGTH_MIN }: PasswordPolicy = {}): TString {
  return Type.String({ ...PASSWORD, minLength: minPasswordLength });
}

export const SKU: TString = Type.String({
  minLength: 1,
  maxLength: SKU_LENGTH_MAX,
  pattern: '^[\\x21-\\x7e]([\\x20-\\x7e]*[\\x21-\\x7e])?$',
  description: 'a SKU of ASCII characters, without leading or trailing spaces',
});
export const QUANTITY: TInteger = Type.Integer({ minimum: 1, maximum: QUANTITY_MAX });

/** Order lines: quantities of products, each identified by its SKU or its id. */
export const LINES: TArray<TUnsafe<WantedLine>> = Type.Array(
  Type.Unsafe<WantedLine>(
    Type.Object(
      { sku: Type.Optional(SKU), productId: Type.Optional(ID), quantity: QUANTITY },
      {
        ...STRICT,
        minProperties: 2,
        maxProperties: 2,
        description: 'a quantity with either sku or productId',
      },
    ),
  ),
  { maxItems: ORDER_LINES_MAX },
);

export const META: TUnsafe<ShopMeta> = Type.Unsafe<ShopMeta>(
  Type.Record(Type.String(), Type.Unknown(), {
    description: `Your own data, of at most ${META_BYTES_MAX} bytes; only for staff. It is replaced as a whole, and {} removes it`,
  }),
);

type MoneySchema = TObject<{ amountMinor: TInteger; currency: TString }>;

/** Amount of money in the currency of the shop. */
export const MONEY: MoneySchema = money(TOTAL_MINOR_MAX, 'Money');
/** Unit price. */
export const PRICE: MoneySchema = money(PRICE_MINOR_MAX, 'Price');

function money(maximum: number, title: string): MoneySchema {
  return Type.Object(
    {
      amountMinor: Type.Integer({ minimum: 0, maximum, description: 'In minor units, such as cents' }),
      currency: Type.String({
        pattern: '^[A-Z]{3}$',
        description: 'three capital letters, such as EUR',
        examples: ['EUR'],
      }),
    },
    { ...STRICT, title },
  );
}

/** Pagination parameters of a list request. */
export const PAGE: { readonly limit: TOptional<TInteger>; readonly after: TOptional<TString> } = {
  limit: Type.Optional(
    Type.Integer({
      minimum: 1,
      maximum: PAGE_MAX,
      description: `Maximum number of items; ${PAGE_DEFAULT} by default`,
    }),
  ),
  after: Type.Optional(
    Type.String({ pattern: '^\\d{1,16}(\\.\\d{1,16})?$', description: '`next` of the previous page' }),
  ),
};

/** Returns the requested page size, or the default. */
export function pageSize({ limit = PAGE_DEFAULT }: { readonly limit?: number | undefined }): number {
  return limit;
}

/** Returns the schema of one page of a list. */
export function pageOf(item: TSchema): TSchema {
  const next = Type.String({
    description: 'Cursor for the next page: pass it as ?after=. Missing on the last page',
  });
  return Type.Object({ items: Type.Array(item), next: Type.Optional(next) }, STRICT);
}

export const KEY: TString = Type.String({
  minLength: 1,
  maxLength: IDEMPOTENCY_KEY_LENGTH_MAX,
  pattern: '^[\\x20-\\x7e]+$',
  description: 'a new random string for each request; for 24 hours, a retry with the same one is idempotent',
});

/** Idempotency key header, which makes a POST safe to retry. */
export const KEY_HEADER: { readonly 'idempotency-key': TOptional<TString> } = {
  'idempotency-key': Type.Optional(KEY),
};

const TAGS: TString = Type.String({
  pattern: '^(\\*|(W/)?"[^"]*"([ \\t]*,[ \\t]*(W/)?"[^"]*")*)$',
  description: 'a quoted ETag, a comma-separated list of them, or *',
});

/** Headers of a conditional request, which applies only to certain revisions of a record. */
export const MATCH_HEADERS: {
  readonly 'if-match': TOptional<TString>;
  readonly 'if-none-match': TOptional<TString>;
} = { 'if-match': Type.Optional(TAGS), 'if-none-match': Type.Optional(TAGS) };

/** Headers of a POST that changes a record. */
export const CHANGE_HEADERS: typeof KEY_HEADER & typeof MATCH_HEADERS = { ...KEY_HEADER, ...MATCH_HEADERS };
