import type {
  Order,
  ShopCommand,
  ShopQueryResult,
} from '../../../../core/machine/features/shop/shop-types.ts';
import type { Random } from '../../../../lib/base/random.ts';
import { drawReadKind, type Submit } from '../workload.ts';
import type { ShopChannel } from './shop-channel.ts';

/** Archives the closed orders that a query finds, or a recent order that may be open or outdated. */
export function archive(channel: ShopChannel, random: Random, submit: Submit, recent: Order): void {
  if (random.chance(0.4)) {
    sendFile(channel, random, submit, [recent]);
    return;
  }
  const body = { kind: 'find-orders', limit: 1000, state: random.pick(['confirmed', 'cancelled']) };
  submit({ kind: 'query', machine: 'shop', body, ...drawReadKind(random) }, (response) => {
    const result = response.kind === 'ok' ? (response.result as ShopQueryResult) : undefined;
    if (result?.kind === 'orders' && result.orders.length > 0)
      sendFile(channel, random, submit, result.orders.slice(0, random.integer(1, 3)));
  });
}

/** Sends the command of a file. Sometimes a restarted run sends it again, or a second run has the same orders. */
function sendFile(channel: ShopChannel, random: Random, submit: Submit, orders: readonly Order[]): void {
  const command = commandFor(channel.fresh(), orders);
  channel.send(random, submit, command);
  if (random.chance(0.3)) channel.send(random, submit, command);
  if (random.chance(0.3)) channel.send(random, submit, commandFor(channel.fresh(), orders));
}

function commandFor(number: number, orders: readonly Order[]): ShopCommand {
  return {
    kind: 'archive-orders',
    file: { fileId: `f${number}`, host: 'host', path: `/f${number}`, sha256: '0'.repeat(64) },
    orders: orders.map(({ orderId, modRevision = 0 }) => ({ orderId, modRevision })),
  };
}
