import type {
  Order,
  ShopCommand,
  ShopResult,
  User,
} from '../../../../core/machine/features/shop/shop-types.ts';
import type { Random } from '../../../../lib/base/random.ts';
import type { SimulatedResponse } from '../../calls.ts';
import type { Submit } from '../workload.ts';

/** Number of recent orders that are remembered as targets for later commands. */
const RECENT_ORDERS_MAX = 6;
/** Number of recent commands with an idempotency key that are remembered so that they can be repeated. */
const RECENT_KEYED_MAX = 10;

/** Sends commands to the shop, and tracks what its clients have learned from the results. */
export class ShopChannel {
  /** Users who are registered, as far as clients know. */
  readonly users: User[] = [];
  readonly products: number[] = [];
  /** The latest orders and carts, as clients saw them. */
  readonly orders: Order[] = [];
  readonly #keyed: ShopCommand[] = [];
  #names = 0;

  /** Returns a number that no earlier call has used. */
  fresh(): number {
    return ++this.#names;
  }

  /** Sends a command. Some commands get an idempotency key, and any client may repeat them later. */
  send(random: Random, submit: Submit, command: ShopCommand, done?: (result: ShopResult) => void): void {
    const isKeyed = random.chance(0.2);
    const caller = random.pick([{}, { caller: 1 }]);
    const body = isKeyed ? { ...command, idempotencyKey: `key ${this.fresh()}`, ...caller } : command;
    if (isKeyed) remember(this.#keyed, body, RECENT_KEYED_MAX);
    this.#submit(submit, body, done);
  }

  /** Repeats a command with its idempotency key, or reuses the key for a different command. */
  repeat(random: Random, submit: Submit): void {
    if (this.#keyed.length === 0) return;
    const earlier = random.pick(this.#keyed);
    if (random.chance(0.7)) {
      this.#submit(submit, earlier);
      return;
    }
    const { idempotencyKey = '', caller } = earlier;
    const { idempotencyKey: _, caller: __, ...other } = random.pick(this.#keyed);
    this.#submit(submit, { ...other, idempotencyKey, ...(caller !== undefined && { caller }) });
  }

  #submit(submit: Submit, body: ShopCommand, done?: (result: ShopResult) => void): void {
    submit({ kind: 'command', machine: 'shop', body }, (response: SimulatedResponse) => {
      if (response.kind !== 'ok') return;
      const result = response.result as ShopResult;
      if (result.kind === 'order') this.#see(result.order);
      done?.(result);
    });
  }

  #see(order: Order): void {
    const at = this.orders.findIndex(({ orderId }) => orderId === order.orderId);
    if (at >= 0) this.orders[at] = order;
    else remember(this.orders, order, RECENT_ORDERS_MAX);
  }
}

function remember<T>(list: T[], item: T, max: number): void {
  list.push(item);
  if (list.length > max) list.shift();
}
