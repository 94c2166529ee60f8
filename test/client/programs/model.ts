/** The rules for writes, as a sequential model. Calls apply in call order, whether or not the program awaits them. */

import type { Account, Deployment, Step, Write } from './program.ts';

export type Accounts = ReadonlyMap<string, Account>;
type Comments = readonly { readonly text: string }[];

export const APPENDED: Comments[number] = { text: 'P&L' };
export const loginOf = (account: Account): Account => ({ login: String(account['name']).toLowerCase() });
export const isWithinLimit = (account: Account): boolean =>
  Number(account['credits'] ?? 0) <= Number(account['limit'] ?? Infinity);

/** Returns the accounts after a step; undefined if it is refused. An option is honoured, and a transaction is all or nothing. */
export function applyStep(before: Accounts, by: Deployment, { writes, option }: Step): Accounts | undefined {
  if (option === 'lost fence' || option === 'aborted signal') return undefined;
  const after = new Map(before);
  for (const write of writes) {
    const account = applyWrite(after.get(write.id), by, write);
    if (account === 'refused') return undefined;
    if (account === undefined) after.delete(write.id);
    else after.set(write.id, account);
  }
  return after;
}

function applyWrite(
  stored: Account | undefined,
  by: Deployment,
  { kind, id, fields }: Write,
): Account | 'refused' | undefined {
  const whole = validated(by, { id, ...fields });
  if ((kind === 'upsert' || kind === 'patch') && Object.values(fields).includes(undefined)) return 'refused';
  switch (kind) {
    case 'delete':
      return undefined;
    case 'insert':
      return stored === undefined ? whole : 'refused';
    case 'replace':
      return whole;
    case 'upsert':
      if (stored === undefined || whole === 'refused') return whole;
      // A merge that the cluster can do alone need not wait until the other fields fit the schema.
      if (!fits(by, stored) && !needsStored(by, fields)) return completed(by, { ...stored, ...fields });
      return validated(by, { ...stored, ...fields });
    case 'patch':
      return stored && validated(by, { ...stored, ...fields });
    case 'change':
      return stored && validated(by, { ...stored, ...fields });
    case 'append': {
      const comments = [...((stored?.['comments'] ?? []) as Comments), APPENDED];
      return applyWrite(stored, by, { kind: 'patch', id, fields: { comments }, isAwaited: true });
    }
  }
}

function validated(by: Deployment, account: Account): Account | 'refused' {
  return fits(by, account) ? completed(by, account) : 'refused';
}

function fits(by: Deployment, account: Account): boolean {
  const hasKnownRole = by.roles.some((role) => role === (account['role'] ?? 'member'));
  return account['name'] !== undefined && hasKnownRole && (!by.isRefined || isWithinLimit(account));
}

/** Fields that a function makes undefined are removed, defaults fill only what is missing, and derived values follow their sources. */
function completed(by: Deployment, account: Account): Account {
  return {
    ...defaultsOf(by),
    ...Object.fromEntries(Object.entries(account).filter(([, value]) => value !== undefined)),
    ...(by.login !== 'absent' && loginOf(account)),
  };
}

function needsStored(by: Deployment, fields: Account): boolean {
  const omitsDefault = Object.keys(defaultsOf(by)).some((name) => !(name in fields));
  return omitsDefault || by.login !== 'absent' || fields['comments'] !== undefined;
}

function defaultsOf(by: Deployment): Account {
  return {
    ...(by.role === 'default' && { role: 'member' }),
    ...(by.credits === 'default' && { credits: 0 }),
  };
}
