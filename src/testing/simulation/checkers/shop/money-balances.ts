/** Balances of an order, computed apart from the shop's own code so that the rules can check it. */

import type { Order } from '../../../../core/machine/features/shop/shop-types.ts';

/** Returns what was captured and not refunded. */
export function heldIn({ payments = [], refunds = [] }: Order): number {
  let sum = 0;
  for (const { state, amountMinor } of payments) if (state === 'captured') sum += amountMinor;
  for (const { state, amountMinor } of refunds) if (state !== 'failed') sum -= amountMinor;
  return sum;
}

/** Returns what providers can still capture. */
export function authorisedIn({ payments = [] }: Order): number {
  const open = new Map<string, number>();
  for (const { provider, reference, state, amountMinor } of payments)
    if (state === 'authorised') open.set(`${provider}/${reference}`, amountMinor);
  for (const { provider, authorisation, state, amountMinor } of payments) {
    const name = `${provider}/${authorisation}`;
    const left = open.get(name);
    if (left !== undefined && (state === 'captured' || state === 'failed'))
      open.set(name, Math.max(0, left - amountMinor));
  }
  return [...open.values()].reduce((sum, left) => sum + left, 0);
}

/** Returns by how much refunds have lowered the price of an order that has no returned items. */
export function creditsIn({ refunds = [] }: Order): number {
  let sum = 0;
  for (const { state, creditMinor = 0 } of refunds) if (state !== 'failed') sum += creditMinor;
  return sum;
}

/** Returns the sum of the refunds that exceeded what the shop held, and have not failed. */
export function exceededIn({ refunds = [] }: Order): number {
  let sum = 0;
  for (const { state, exceeded, amountMinor } of refunds)
    if (exceeded === true && state !== 'failed') sum += amountMinor;
  return sum;
}
