import type { Applied } from '../../framework/machine.ts';
import type { ShopRefusal, ShopResult } from './shop-types.ts';

/** A command that was refused for a business reason. */
export interface Refused extends Applied<Extract<ShopResult, { readonly kind: 'refused' }>> {
  readonly events: readonly [];
}

/**
 * Builds the result for a command that is refused for a business reason: a normal result without events. Must be
 * called before any record is changed.
 */
export function createRefusal(
  reason: ShopRefusal,
  message: string,
  details: Pick<Refused['result'], 'short' | 'lines' | 'archived'> = {},
): Refused {
  return { result: { kind: 'refused', reason, message, ...details }, events: [] };
}

/** Whether a helper function returned a refusal instead of its normal value. */
export function isRefused(step: object): step is Refused {
  return 'result' in step;
}

/** Refuses a command for a user who does not exist. */
export function unknownUser(userId: number): Refused {
  return createRefusal('unknown-user', `there is no user ${userId}`);
}
