import type { Client } from '../../client/client.ts';
import type { ShopCallOptions } from '../../client/shop/shop-channel.ts';
import type { ShopSessionCache } from '../../client/shop/shop-session-cache.ts';
import type { ShopRefusal, ShortLine, UnsoldLine } from '../../core/machine/features/shop/shop-types.ts';
import { Problem } from '../shared/problem.ts';
import type { ShopCaller, Gates } from './callers.ts';
import type { PasswordHashQueue } from './password-hash-queue.ts';
import type { PasswordPolicy } from './password-policy.ts';
import type { ShopCurrency } from './shop-currency.ts';

/** Dependencies shared by all shop routes. */
export interface ShopDependencies {
  readonly policy?: PasswordPolicy;
  readonly client: Client;
  readonly gates: Gates;
  readonly sessions: ShopSessionCache;
  readonly passwords: PasswordHashQueue;
  readonly currency: ShopCurrency;
  /** Called for each failed login, with the user name and the request id. */
  readonly onLoginFailed: (name: string, requestId: string | undefined) => void;
}

type Refused = {
  readonly kind: 'refused';
  readonly reason: ShopRefusal;
  readonly message: string;
  readonly short?: readonly ShortLine[];
  readonly lines?: readonly UnsoldLine[];
  readonly archived?: true;
};

/**
 * Returns the result of a command.
 *
 * @throws Problem with the reason if the shop rejected the command
 */
export function expectAccepted<Reply extends { readonly kind: string }>(
  reply: Reply | Refused,
): Exclude<Reply, Refused> {
  if (!isRefused(reply)) return reply as Exclude<Reply, Refused>;
  const { reason, message, short, lines, archived } = reply;
  throw new Problem(archived === true ? 'order-archived' : reason, message, {
    ...(short !== undefined && { short }),
    ...(lines !== undefined && { lines }),
  });
}

function isRefused(reply: { readonly kind: string }): reply is Refused {
  return reply.kind === 'refused';
}

/** Returns the options that make a command idempotent, if the request has an idempotency key. */
export function idempotencyOptions(
  { 'idempotency-key': idempotencyKey }: { readonly 'idempotency-key'?: string | undefined },
  { keyOwner }: ShopCaller,
): Pick<ShopCallOptions, 'idempotencyKey' | 'caller'> {
  return idempotencyKey === undefined ? {} : { idempotencyKey, caller: keyOwner };
}
