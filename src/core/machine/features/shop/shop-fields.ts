/** Fields and permission checks shared by several requests of the shop. */

import { isPlain } from '../../../../lib/base/is-object.ts';
import { withDefault, type Field, field, pageLimit, readFields } from '../../framework/field.ts';
import { malformed, readText } from '../../framework/parse.ts';
import type { PermissionCheck, RequestDeclarations } from '../../framework/requests.ts';
import { metaBytes, type ShopMeta } from './meta.ts';
import type { WantedLine } from './order-types.ts';
import * as limits from './shop-limits.ts';

/** What the shop declares about a command, besides its fields and permissions. */
interface CommandRules {
  /** The space that it needs. `reserve` lets existing users log in and finish their orders in a full store. */
  readonly space: 'regular' | 'reserve' | 'none';
  /** The record that it changes, whose expected revisions it accepts as `ifRevisions`. */
  readonly subject: 'order' | 'product' | 'user' | 'none';
}

export type CommandDeclarations<Command extends { readonly kind: string }> = RequestDeclarations<Command> &
  Readonly<Record<Command['kind'], CommandRules>>;

export const id: Field<number> = field.integer({ min: 1 });
/** Non-negative integer of any size, such as a revision or a timestamp. */
export const number: Field<number> = field.integer({ min: 0, max: Number.MAX_SAFE_INTEGER - 1 });
export const money: Field<number> = field.integer({ min: 0, max: limits.PRICE_MINOR_MAX });
export const optionalFlag: Field<boolean | undefined> = field.optional(field.boolean());
export const limit: Field<number> = pageLimit(limits.PAGE_LIMIT_MAX);
export const page: { readonly after: Field<number>; readonly limit: Field<number> } = {
  after: withDefault(number, 0),
  limit,
};

/** A SKU must be ASCII, so that lowercasing gives the same result on every node. */
export const sku: Field<string> = field.text({
  min: 1,
  max: limits.SKU_LENGTH_MAX,
  pattern: /^[\x21-\x7e]([\x20-\x7e]*[\x21-\x7e])?$/,
  rule: 'printable ASCII characters without spaces at the ends',
});
export const productName: Field<string> = field.text({ min: 1, max: limits.PRODUCT_NAME_LENGTH_MAX });
export const reason: Field<string | undefined> = field.optional(
  field.text({ min: 1, max: limits.REASON_LENGTH_MAX }),
);
export const tokenHash: Field<Uint8Array> = field.bytes({
  min: limits.TOKEN_HASH_BYTES,
  max: limits.TOKEN_HASH_BYTES,
});

const EMAIL = { min: 3, max: limits.EMAIL_LENGTH_MAX, rule: 'an address such as ada@example.org' };

/** Field for an email address. Accepts the address as the user typed it, and returns the normalized form. */
export const email: Field<string> = {
  read: (fields, name) => {
    const typed = fields.text(name, { ...EMAIL, pattern: RAW_EMAIL_PATTERN });
    return readText(name, normalizeEmailAddress(typed), { ...EMAIL, pattern: NORMALIZED_EMAIL_PATTERN });
  },
};

/** Text that a person types to log in: a name or an email address. */
export const loginName: Field<string> = {
  read: (fields, name) => {
    const typed = fields.text(name, { min: 1, max: limits.EMAIL_LENGTH_MAX }).trim();
    return typed.includes('@') ? normalizeEmailAddress(typed) : typed;
  },
};

/** Characters that no part of an email address may contain: spaces, control characters, and invisible characters. */
const FORBIDDEN_CHARACTERS = String.raw`\x00-\x20\x40\x7f-\xa0\u2000-\u200f\u2028-\u202f\u2060-\u206f\u3000\ufeff`;

/** An email address as a user enters it, with letters of any script before and after the `@`. */
export const RAW_EMAIL_PATTERN: RegExp = new RegExp(
  `^\\s*[^${FORBIDDEN_CHARACTERS}]+@[^${FORBIDDEN_CHARACTERS}]+\\s*$`,
);
/** A normalized email address as the shop stores it, with an ASCII domain. */
const NORMALIZED_EMAIL_PATTERN: RegExp = new RegExp(
  `^[^${FORBIDDEN_CHARACTERS}]+@[\\x21-\\x3f\\x41-\\x7e]+$`,
);

/** Field for an order line: a product, identified by id or SKU, and a quantity of at least `quantityMin`. */
export function line(quantityMin: number): Field<WantedLine> {
  const quantity = field.integer({ min: quantityMin, max: limits.QUANTITY_MAX });
  return {
    read: (fields, name) =>
      fields.object(name, (inner) =>
        inner.has('sku')
          ? readFields(inner, { sku, quantity })
          : readFields(inner, { productId: id, quantity }),
      ),
  };
}

const ANY_TEXT = { min: 0, max: Infinity };

/** Reads an optional `meta`. Refuses whatever would not survive a round trip through JSON, as in an archive. */
export const meta: Field<ShopMeta | undefined> = {
  isOptional: true,
  read: (fields, name) => {
    const given = fields.any(name);
    if (!isPlain(given)) malformed(`${name} must be a JSON object; an empty one removes it`);
    const copy = copyJson(given, name, 1) as ShopMeta;
    const bytes = metaBytes(copy);
    if (bytes > limits.META_BYTES_MAX)
      malformed(`${name} holds ${bytes} bytes of at most ${limits.META_BYTES_MAX}`, 'VALUE_TOO_LARGE');
    return copy;
  },
};

export const SHOP = 'shop';

/** Permissions are granted per part of the shop. A user who may read `passwords` gets the password hashes. */
type Part = 'users' | 'passwords' | 'sessions' | 'products' | 'orders' | 'archives' | 'settings';

type Ask = (request: unknown, check: PermissionCheck) => void;

export function reads(...parts: readonly Part[]): Ask {
  return (_, check) => {
    for (const part of parts) check.key(SHOP, 'read', part);
  };
}

/**
 * Requires write permission for `part` of the shop, and read permission for each part in `read`. A command that
 * changes a record also needs read permission, because its result contains the whole record.
 */
export function writes(part: Part, ...read: readonly Part[]): Ask {
  const ask = reads(...read);
  return (request, check) => {
    check.key(SHOP, 'write', part);
    ask(request, check);
  };
}

/**
 * Normalizes an email address to the form that the shop stores: lower case, in Unicode form NFC, with the domain in
 * ASCII (RFC 5891) as mail software requires.
 */
function normalizeEmailAddress(typed: string): string {
  const address = typed.trim().normalize('NFC').toLowerCase().normalize('NFC');
  const end = address.lastIndexOf('@') + 1;
  return address.slice(0, end) + asciiDomain(address.slice(end));
}

/** Converts a domain to the ASCII (Punycode) form that DNS uses. */
function asciiDomain(domain: string): string {
  // oxlint-disable-next-line no-control-regex -- these are all characters of ASCII
  if (/^[\x00-\x7f]*$/.test(domain) || /[/?#:\\[\]]/.test(domain)) return domain;
  const url = `http://${domain}`;
  return URL.canParse(url) ? new URL(url).hostname : domain;
}

function copyJson(value: unknown, path: string, depth: number): unknown {
  if (value === null || typeof value === 'boolean') return value;
  if (typeof value === 'string') return readText(path, value, ANY_TEXT);
  // Adding 0 turns -0 into 0, as the codec does.
  if (typeof value === 'number' && Number.isFinite(value)) return value + 0;
  if (!Array.isArray(value) && !isPlain(value))
    malformed(`${path} must be a JSON value: convert dates, bytes and other objects to text`);
  if (depth > limits.META_DEPTH_MAX)
    malformed(`${path} is nested deeper than ${limits.META_DEPTH_MAX} levels`);
  if (Array.isArray(value))
    return Array.from(value, (item, at) => copyJson(item, `${path}[${at}]`, depth + 1));
  const copy: Record<string, unknown> = {};
  for (const [name, inner] of Object.entries(value)) {
    if (readText(`a name in ${path}`, name, ANY_TEXT) === '__proto__')
      malformed(`${path} must have no field __proto__`);
    if (inner !== undefined) copy[name] = copyJson(inner, `${path}.${name.slice(0, 64)}`, depth + 1);
  }
  return copy;
}
