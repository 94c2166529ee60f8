import type { ShopRefusal } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { rewordStored } from '../../../../src/lib/text/reword-stored.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { EXIT, type ExitStatus } from '../../../output/exit-status.ts';
import { CommandFailure } from '../../../output/failure.ts';
import { moneyFormat } from './price.ts';

const EXIT_STATUS: Readonly<Record<ShopRefusal, ExitStatus>> = {
  'unknown-user': EXIT.notFoundOrFalse,
  'unknown-product': EXIT.notFoundOrFalse,
  'unknown-order': EXIT.notFoundOrFalse,
  'out-of-stock': EXIT.notFoundOrFalse,
  'not-confirmed': EXIT.notFoundOrFalse,
  'already-received': EXIT.conflict,
  'fully-refunded': EXIT.conflict,
  'subscription-limit': EXIT.conflict,
  'not-paid': EXIT.notFoundOrFalse,
  'name-taken': EXIT.conflict,
  'email-taken': EXIT.conflict,
  'sku-taken': EXIT.conflict,
  'not-on-sale': EXIT.notFoundOrFalse,
  'stock-limit': EXIT.conflict,
  'product-in-use': EXIT.conflict,
  'already-paid': EXIT.conflict,
  'already-confirmed': EXIT.conflict,
  'already-cancelled': EXIT.conflict,
  'key-reused': EXIT.conflict,
  changed: EXIT.conflict,
  'unknown-session': EXIT.notFoundOrFalse,
  'unknown-token': EXIT.notFoundOrFalse,
  'password-changed': EXIT.conflict,
  'not-a-cart': EXIT.conflict,
  'is-a-cart': EXIT.notFoundOrFalse,
  'empty-order': EXIT.notFoundOrFalse,
  'order-limit': EXIT.conflict,
  'price-changed': EXIT.conflict,
  'payment-taken': EXIT.conflict,
  'payment-state': EXIT.conflict,
  'refund-limit': EXIT.conflict,
  'unknown-refund': EXIT.notFoundOrFalse,
  'not-settled': EXIT.conflict,
  'currency-in-use': EXIT.conflict,
};

/** Matches the end of each refusal that names amounts, which are in minor units. */
const AMOUNTS = /(?:holds only|was recorded with|costs|(?:costs|come to) at most) \d+(?:, not \d+)?$/;

interface Refused {
  readonly kind: 'refused';
  readonly reason: ShopRefusal;
  readonly message: string;
  readonly archived?: true;
}

/** Returns the reply. If the shop rejected the request, throws a CommandFailure with the reason instead. */
export function accepted<T extends { readonly kind: string }>(reply: T | Refused): Exclude<T, Refused> {
  if (isRefused(reply)) {
    if (reply.archived === true) throw archivedOrder(reply.message);
    const code = reply.reason.toUpperCase().replaceAll('-', '_');
    throw new CommandFailure(code, EXIT_STATUS[reply.reason], rewordStored(reply.message));
  }
  return reply as Exclude<T, Refused>;
}

/** Like {@link accepted}, but a refusal gives amounts in the shop's currency, and products by their SKU. */
export async function acceptedIn<T extends { readonly kind: string }>(
  cli: CliContext,
  call: Promise<T | Refused>,
): Promise<Exclude<T, Refused>> {
  const reply = await call;
  if (!isRefused(reply)) return accepted(reply);
  let { message } = reply;
  if (AMOUNTS.test(message)) {
    const money = await moneyFormat(cli);
    message = message.replace(AMOUNTS, (text) => text.replaceAll(/\d+/g, (minor) => money(Number(minor))));
  }
  for (const [, id] of message.matchAll(/(?:^| of )product (\d+)\b/g)) {
    const product = await cli.client.shop.products.get(Number(id), cli.call).catch(() => undefined);
    const sku = product?.sku;
    if (sku !== undefined)
      message = message.replace(new RegExp(`product ${id}\\b`), (text) => `${text} (${sku})`);
  }
  return accepted<T>({ ...reply, message });
}

/** Returns the failure for an order that was archived. */
export function archivedOrder(message: string): CommandFailure {
  const advice = 'npx kvorum shop order archives --order ID names the file';
  return new CommandFailure('ORDER_ARCHIVED', EXIT.notFoundOrFalse, `${message}; ${advice}`);
}

function isRefused(reply: { readonly kind: string }): reply is Refused {
  return reply.kind === 'refused';
}
