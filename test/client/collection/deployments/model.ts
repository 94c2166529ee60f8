/** What each write must store, whichever deployment has written the document before. It knows no schema library. */

import { isDeepStrictEqual } from 'node:util';

/** Describes a schema. A field that is `absent` is unknown to the deployment. */
export interface Deployment {
  readonly library: 'zod' | 'valibot' | 'arktype';
  readonly name: keyof typeof NAMES;
  readonly plan: 'absent' | 'optional' | 'default';
  readonly cents: 'absent' | keyof typeof CENTS;
  /** An integer from 0 to 5. */
  readonly stock: 'absent' | 'bounded';
  readonly pay: 'absent' | 'union';
  readonly lines: 'absent' | 'plain' | 'sorted';
  /** A field of each line. */
  readonly gift: 'absent' | 'optional' | 'default';
  readonly login: 'absent' | 'computed' | 'derived';
  readonly ignoreUndefined: boolean;
}

export interface Line {
  readonly sku: string;
  readonly count: number;
  readonly gift?: boolean;
}

export interface Order {
  readonly name?: string | undefined;
  readonly cents?: number | undefined;
  readonly stock?: number | undefined;
  readonly pay?: { readonly by: string; readonly last4?: string } | undefined;
  readonly lines?: readonly Line[] | undefined;
  readonly [name: string]: unknown;
}

export interface Write {
  /** `change` spreads the fields over the document in a function. `edit` copies and reverses its lines. */
  readonly kind:
    | 'insert'
    | 'replace'
    | 'upsert'
    | 'op.upsert'
    | 'patch'
    | 'change'
    | 'edit'
    | 'increment'
    | 'migrate';
  readonly fields: Order;
  /** The amount of an increment. */
  readonly by: number;
  /** Whether it runs in `transact`. */
  readonly isInside: boolean;
}

export const NAMES: Readonly<Record<'plain' | 'trimmed', (name: string) => string>> = {
  plain: (name) => name,
  trimmed: (name) => name.trim(),
};
export const CENTS: Readonly<Record<'plain' | 'rounded' | 'converted', (cents: number) => number>> = {
  plain: (cents) => cents,
  rounded: (cents) => Math.round(cents),
  converted: (euros) => 100 * euros,
};
export const sorted = (lines: readonly Line[]): Line[] =>
  lines.toSorted((one, other) => one.sku.localeCompare(other.sku));
export const loginOf = ({ name }: Order): Order => ({ login: name?.toLowerCase() });
export const edited = (lines: readonly Line[] = []): Line[] =>
  lines.map((line) => ({ ...line, count: line.count + 1 })).reverse();

export function declares(by: Deployment, name: string): boolean {
  return name !== 'typo' && by[name as keyof Deployment] !== 'absent';
}

/** Returns what a deployment reads: the stored document with defaults, except in a list that its schema would reorder. */
export function viewOf(by: Deployment, stored: Order): Order {
  const { plan, login } = parsed(by, stored);
  const lines =
    by.lines !== 'absent' && by.gift === 'default' && stored.lines?.map((line) => ({ gift: false, ...line }));
  return defined({ plan, ...(by.login === 'computed' && { login }), ...stored, ...(lines && { lines }) });
}

/** Returns the document after a write; undefined if there is none. */
export function applyWrite(
  by: Deployment,
  stored: Order | undefined,
  write: Write,
): Order | 'refused' | undefined {
  const { kind } = write;
  const isMerge = kind === 'upsert' || kind === 'op.upsert' || kind === 'patch';
  if (isMerge && !by.ignoreUndefined && Object.values(write.fields).includes(undefined)) return 'refused';
  const fields = defined(write.fields);
  const whole = { id: 1, ...fields };
  if (kind === 'insert') return stored === undefined ? written(by, {}, whole) : 'refused';
  if (kind === 'op.upsert') {
    const checked = written(by, {}, whole);
    return checked === 'refused' ? checked : { ...stored, ...checked };
  }
  if (stored === undefined)
    return kind === 'replace' || kind === 'upsert' ? written(by, {}, whole) : undefined;
  const view = viewOf(by, stored);
  if (kind === 'replace') return written(by, view, whole);
  if (kind === 'migrate') return written(by, view, view);
  if (kind === 'upsert' && written(by, view, whole) === 'refused') return 'refused';
  const pay = fields.pay && { pay: { ...view.pay, ...fields.pay } };
  const changes: Order = {
    upsert: { ...fields, ...pay },
    patch: { ...fields, ...pay },
    change: write.fields,
    edit: { lines: edited(view.lines) },
    increment: { stock: (view.stock ?? 0) + write.by },
  }[kind];
  const given = defined({ ...view, ...changes });
  // The cluster adds to a counter without touching the rest, unless the definition computes a field.
  if (kind === 'increment' && !write.isInside && by.login === 'absent')
    return [0, 1, 2, 3, 4, 5].includes(given.stock ?? 0) ? { ...stored, ...changes } : 'refused';
  const next = written(by, view, given);
  if (next === 'refused') return next;
  // No value changes that the caller has not changed.
  if (['name', 'cents'].some((name) => given[name] === view[name] && next[name] !== view[name]))
    return 'refused';
  return by.gift === 'absent' && by.lines !== 'absent' && next.lines
    ? { ...next, lines: withGifts(next.lines, view) }
    : next;
}

/** Returns a given document as it is stored, with all its fields. */
function written(by: Deployment, view: Order, given: Order): Order | 'refused' {
  const isNew = (name: string): boolean => !isDeepStrictEqual(given[name], view[name]);
  if (Object.keys(given).some((name) => !declares(by, name) && isNew(name))) return 'refused';
  const gifts = (view.lines ?? []).map(({ gift }) => gift);
  if (by.gift === 'absent' && given.lines?.some(({ gift }) => gift !== undefined && !gifts.includes(gift)))
    return 'refused';
  const { name, stock = 0 } = given;
  if (name === undefined || (by.stock !== 'absent' && (stock < 0 || stock > 5))) return 'refused';
  const output = parsed(by, given);
  return isDeepStrictEqual(parsed(by, output), output) ? output : 'refused';
}

function parsed(by: Deployment, order: Order): Order {
  const { name = '', cents, pay, lines } = order;
  const filled = lines?.map((line) => (by.gift === 'default' ? { gift: false, ...line } : line));
  const own = {
    name: NAMES[by.name](name),
    ...(by.cents !== 'absent' && cents !== undefined && { cents: CENTS[by.cents](cents) }),
    ...(by.pay !== 'absent' && pay?.by === 'cash' && { pay: { by: 'cash' } }),
    ...(by.lines !== 'absent' && filled && { lines: by.lines === 'sorted' ? sorted(filled) : filled }),
  };
  return {
    ...(by.plan === 'default' && { plan: 'free' }),
    ...order,
    ...own,
    ...(by.login !== 'absent' && loginOf(own)),
  };
}

/** A line that equals a stored one in all known fields is that line. No list has a SKU twice. */
function withGifts(lines: readonly Line[], view: Order): readonly Line[] {
  const storedAs = (line: Line): Line | undefined =>
    view.lines?.find(({ sku, count }) => sku === line.sku && count === line.count);
  return lines.map((line) => (line.gift === undefined ? (storedAs(line) ?? line) : line));
}

function defined(order: Order): Order {
  return Object.fromEntries(Object.entries(order).filter(([, value]) => value !== undefined));
}
