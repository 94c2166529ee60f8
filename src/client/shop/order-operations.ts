import type { ShopMeta } from '../../core/machine/features/shop/meta.ts';
import { withDerivedState } from '../../core/machine/features/shop/money.ts';
import { SHOP } from '../../core/machine/features/shop/shop-fields.ts';
import type {
  CheckoutDetails,
  Conditional,
  DeliveryAddress,
  NewOrder,
  NewOrderOfLines,
  NewRefund,
  Order,
  OrderCommand,
  PaymentReport,
  Repeatable,
  ShopResult,
  WantedLine,
} from '../../core/machine/features/shop/shop-types.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { withOwnFields } from '../calls/with-own-fields.ts';
import { expectKind } from '../machine-client.ts';
import type { Operation } from '../txn/operations.ts';
import { toShopCommand } from './shop-channel.ts';

/** Options of an operation on an order. They mean the same as in `ShopCallOptions`. */
export interface OrderOperationOptions extends Repeatable, Conditional {}

const OPTIONS = { idempotencyKey: true, caller: true, ifRevisions: true } as const;

/**
 * Factories for the operations of a transaction on an order. Each does what the method of `ShopOrders` with its name does,
 * and its result is the order. If the shop refuses it, the whole transaction is refused. A transaction has at most one.
 */
export class OrderOperations {
  create(order: NewOrder, options: OrderOperationOptions = {}): Operation<Order> {
    options = readOptions(arguments, { call: 'op.create()', at: 1, known: OPTIONS });
    return toOperation(withOwnFields({ kind: 'create-order' }, order), options);
  }

  place(order: NewOrderOfLines, options: OrderOperationOptions = {}): Operation<Order> {
    options = readOptions(arguments, { call: 'op.place()', at: 1, known: OPTIONS });
    return toOperation(withOwnFields({ kind: 'place-order' }, order), options);
  }

  openCart(
    userId: number,
    lines: readonly WantedLine[] = [],
    options: OrderOperationOptions & { readonly meta?: ShopMeta } = {},
  ): Operation<Order> {
    options = readOptions(arguments, { call: 'op.openCart()', at: 2, known: { ...OPTIONS, meta: true } });
    const { meta } = options;
    return toOperation({ kind: 'open-cart', userId, lines, ...withoutUndefined({ meta }) }, options);
  }

  cartOf(userId: number, options: OrderOperationOptions = {}): Operation<Order> {
    options = readOptions(arguments, { call: 'op.cartOf()', at: 1, known: OPTIONS });
    return toOperation({ kind: 'ensure-cart', userId }, options);
  }

  setLine(orderId: number, line: WantedLine, options: OrderOperationOptions = {}): Operation<Order> {
    options = readOptions(arguments, { call: 'op.setLine()', at: 2, known: OPTIONS });
    return toOperation({ kind: 'set-line', orderId, line }, options);
  }

  checkout(
    orderId: number,
    details: CheckoutDetails = {},
    options: OrderOperationOptions = {},
  ): Operation<Order> {
    options = readOptions(arguments, { call: 'op.checkout()', at: 2, known: OPTIONS });
    return toOperation(withOwnFields({ kind: 'checkout', orderId }, details), options);
  }

  changeAddress(
    orderId: number,
    address: DeliveryAddress,
    options: OrderOperationOptions = {},
  ): Operation<Order> {
    options = readOptions(arguments, { call: 'op.changeAddress()', at: 2, known: OPTIONS });
    return toOperation({ kind: 'change-address', orderId, address }, options);
  }

  setMeta(orderId: number, meta: ShopMeta, options: OrderOperationOptions = {}): Operation<Order> {
    options = readOptions(arguments, { call: 'op.setMeta()', at: 2, known: OPTIONS });
    return toOperation({ kind: 'set-order-meta', orderId, meta }, options);
  }

  pay(
    orderId: number,
    options: OrderOperationOptions & { readonly paymentReference?: string } = {},
  ): Operation<Order> {
    options = readOptions(arguments, {
      call: 'op.pay()',
      at: 1,
      known: { ...OPTIONS, paymentReference: 'string' },
    });
    const { paymentReference } = options;
    return toOperation({ kind: 'pay-order', orderId, ...withoutUndefined({ paymentReference }) }, options);
  }

  recordPayment(
    orderId: number,
    payment: PaymentReport,
    options: OrderOperationOptions = {},
  ): Operation<Order> {
    options = readOptions(arguments, { call: 'op.recordPayment()', at: 2, known: OPTIONS });
    return toOperation(withOwnFields({ kind: 'record-payment', orderId }, payment), options);
  }

  refund(orderId: number, refund: NewRefund, options: OrderOperationOptions = {}): Operation<Order> {
    options = readOptions(arguments, { call: 'op.refund()', at: 2, known: OPTIONS });
    return toOperation(withOwnFields({ kind: 'refund-order', orderId }, refund), options);
  }

  settleRefund(
    orderId: number,
    refundId: number,
    succeeded: boolean,
    options: OrderOperationOptions = {},
  ): Operation<Order> {
    options = readOptions(arguments, { call: 'op.settleRefund()', at: 3, known: OPTIONS });
    return toOperation({ kind: 'settle-refund', orderId, refundId, succeeded }, options);
  }

  writeOff(
    orderId: number,
    options: OrderOperationOptions & { readonly reason?: string } = {},
  ): Operation<Order> {
    options = readOptions(arguments, {
      call: 'op.writeOff()',
      at: 1,
      known: { ...OPTIONS, reason: 'string' },
    });
    const { reason } = options;
    return toOperation({ kind: 'write-off', orderId, ...withoutUndefined({ reason }) }, options);
  }

  confirm(
    orderId: number,
    options: OrderOperationOptions & { readonly force?: boolean; readonly meta?: ShopMeta } = {},
  ): Operation<Order> {
    options = readOptions(arguments, {
      call: 'op.confirm()',
      at: 1,
      known: { ...OPTIONS, force: 'boolean', meta: true },
    });
    const { force, meta: mergedMeta } = options;
    return toOperation(
      {
        kind: 'confirm-order',
        orderId,
        ...(force === true && { force }),
        ...withoutUndefined({ mergedMeta }),
      },
      options,
    );
  }

  confirmReceipt(orderId: number, options: OrderOperationOptions = {}): Operation<Order> {
    options = readOptions(arguments, { call: 'op.confirmReceipt()', at: 1, known: OPTIONS });
    return toOperation({ kind: 'confirm-receipt', orderId }, options);
  }

  cancel(
    orderId: number,
    options: OrderOperationOptions & { readonly by?: 'customer' | 'staff' } = {},
  ): Operation<Order> {
    options = readOptions(arguments, { call: 'op.cancel()', at: 1, known: { ...OPTIONS, by: true } });
    const { by } = options;
    return toOperation({ kind: 'cancel-order', orderId, ...withoutUndefined({ by }) }, options);
  }
}

function toOperation(command: OrderCommand, options: OrderOperationOptions): Operation<Order> {
  return {
    request: { kind: 'command', machine: SHOP, body: toShopCommand(command, options) },
    shape: (result) => withDerivedState(expectKind(result as ShopResult, 'order').order),
  };
}
