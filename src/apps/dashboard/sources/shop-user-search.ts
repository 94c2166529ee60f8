import type { ReadOptions } from '../../../client/options.ts';
import type { ShopUsers } from '../../../client/shop/shop-users.ts';
import { EMAIL_LENGTH_MAX } from '../../../core/machine/features/shop/shop-limits.ts';
import type { User } from '../../../core/machine/features/shop/user-types.ts';
import type { FoundUsers } from './shop-data.ts';
import { containsText, SEARCH_INTERVAL_MS, SEARCHED_MAX } from './view-source.ts';

const USERS_MAX = 20;
/** A scan of up to this many users is repeated at every poll. */
const LIVE_SCAN_MAX = 1_000;

/** Parses the ID of a user or an order. */
export function parseShopId(text: string | null): number | undefined {
  const [, digits] = /^\s*#?([1-9]\d{0,14})\s*$/.exec(text ?? '') ?? [];
  return digits === undefined ? undefined : Number(digits);
}

/** Creates a repeatable search for users by ID, or by a part of a name or an email address. Exact matches come first. */
export function userSearch(users: ShopUsers, input: string, call: ReadOptions): () => Promise<FoundUsers> {
  const text = input.trim().toLowerCase();
  const id = parseShopId(text);
  let scanned: Awaited<ReturnType<typeof scan>> | undefined;
  let nextScanMs = 0;
  return async () => {
    if (scanned === undefined || performance.now() >= nextScanMs) {
      scanned = await scan(users.list(call), text);
      nextScanMs = scanned.count > LIVE_SCAN_MAX ? performance.now() + SEARCH_INTERVAL_MS : 0;
    }
    const exact = await Promise.all([
      id === undefined ? undefined : users.get(id, call),
      text === '' || Buffer.byteLength(text) > EMAIL_LENGTH_MAX ? undefined : users.find(text, call),
    ]);
    const found = [...exact, ...scanned.users].filter((user) => user !== undefined);
    return {
      users: found.filter((user) => user === found.find(({ userId }) => userId === user.userId)),
      hasMoreUsers: scanned.hasMoreUsers,
    };
  };
}

async function scan(
  all: AsyncIterable<User>,
  text: string,
): Promise<FoundUsers & { readonly count: number }> {
  const users: User[] = [];
  let count = 0;
  for await (const user of all) {
    if (users.length === USERS_MAX || count === SEARCHED_MAX) return { users, hasMoreUsers: true, count };
    count += 1;
    if ([user.name, user.email, user.displayName ?? ''].some((word) => containsText(word, text)))
      users.push(user);
  }
  return { users, hasMoreUsers: false, count };
}
