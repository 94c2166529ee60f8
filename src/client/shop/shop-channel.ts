import { types } from 'node:util';
import { withDerivedState } from '../../core/machine/features/shop/money.ts';
import { meta as metaField } from '../../core/machine/features/shop/shop-fields.ts';
import { SHOP_REQUESTS } from '../../core/machine/features/shop/shop-requests.ts';
import type {
  Conditional,
  OnBehalf,
  Repeatable,
  ShopQueryResult,
  ShopCommand,
  ShopCommandRequest,
  ShopQuery,
  ShopQueryRequest,
  ShopResult,
} from '../../core/machine/features/shop/shop-types.ts';
import { Fields, parse } from '../../core/machine/framework/parse.ts';
import type { OfKind } from '../../core/machine/framework/requests.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { Revision } from '../../lib/base/flavor.ts';
import type { Rules } from '../../lib/base/read-fields.ts';
import { requireArgument } from '../../lib/base/require-argument.ts';
import { WRITE_OPTIONS } from '../calls/option-rules.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { copyRequest } from '../copy-request.ts';
import { expectKind, builtInMachineClient } from '../machine-client.ts';
import type { ReadOptions, WriteOptions } from '../options.ts';

/** Result of a command. A command rejected by a business rule has changed nothing. */
export type ShopReply<Kind extends ShopResult['kind']> = Extract<ShopResult, { kind: Kind | 'refused' }> & {
  /** Store revision after the command. */
  readonly revision: Revision;
};

/**
 * Options of a shop command. With `idempotencyKey`, any client may safely retry the command within 24 hours. With
 * `ifRevisions`, the command applies only if the record has one of these revisions. `actor` names on whose behalf
 * the command is sent, for the audit log (`npx kvorum audit`).
 */
export interface ShopCallOptions extends WriteOptions, Repeatable, Conditional, OnBehalf {}

export const SHOP_OPTIONS: Rules<ShopCallOptions> = {
  ...WRITE_OPTIONS,
  idempotencyKey: true,
  caller: true,
  ifRevisions: true,
  actor: true,
};

/** Sends commands and queries to the `shop` state machine, and checks that each result has the expected kind. */
export class ShopChannel {
  readonly #machine;

  constructor(channel: ClusterChannel) {
    this.#machine = builtInMachineClient(channel, SHOP_REQUESTS);
  }

  async command<Kind extends ShopResult['kind']>(
    kind: Kind,
    command: ShopCommandRequest,
    options: ShopCallOptions,
  ): Promise<ShopReply<Kind>> {
    const { result, revision } = await this.#machine.command(toShopCommand(command, options), options);
    return {
      ...expectKind<ShopResult, Kind | 'refused'>(withDerivedFields(result), kind, 'refused'),
      revision,
    } as ShopReply<Kind>;
  }

  async query<Kind extends ShopQueryResult['kind']>(
    kind: Kind,
    query: ShopQueryRequest,
    options: ReadOptions,
  ): Promise<OfKind<ShopQueryResult, Kind>> {
    const { result } = await this.#machine.query(query as ShopQuery, options);
    return expectKind(withDerivedFields(result), kind);
  }
}

/** Returns a copy of a command, with the options that are part of it. */
export function toShopCommand(
  command: ShopCommandRequest,
  options: Repeatable & Conditional & OnBehalf,
): ShopCommand {
  const { idempotencyKey, caller, ifRevisions, actor } = options;
  if ('meta' in command && command.meta !== undefined) checkMeta(command.meta);
  if ('mergedMeta' in command) checkMeta(command.mergedMeta);
  // The cast is safe, since the store fills in defaults for the omitted fields.
  return {
    ...copyRequest(command),
    ...(idempotencyKey !== undefined && { idempotencyKey }),
    ...(caller !== undefined && { caller }),
    ...(actor !== undefined && { actor }),
    ...(ifRevisions !== undefined && conditionOf(command, ifRevisions)),
  } as ShopCommand;
}

/** Applies the node's rule before the codec does its work, which would change some values and fail on others. */
function checkMeta(meta: unknown): void {
  const parsed = parse(() => metaField.read(new Fields('command', { meta }), 'meta'));
  if (parsed.kind === 'parsed') return;
  const advice = 'Store only small JSON values in meta, and the rest in a collection.';
  throw new StoreError(parsed.code, parsed.message, { advice });
}

/** Adds to each order of a result the fields that the store does not keep. */
export function withDerivedFields<Result extends ShopResult | ShopQueryResult>(original: Result): Result {
  const result: ShopResult | ShopQueryResult = original;
  if (result.kind === 'order' && result.order !== undefined)
    return { ...original, order: withDerivedState(result.order) };
  if (result.kind === 'orders') return { ...original, orders: result.orders.map(withDerivedState) };
  if (result.kind !== 'events') return original;
  const events = result.events.map((event) =>
    event.value !== undefined && 'orderId' in event.value
      ? { ...event, value: withDerivedState(event.value) }
      : event,
  );
  return { ...original, events };
}

/**
 * Builds the revision condition. An update with a single revision uses `ifRevision`: the fingerprints of stored
 * idempotency keys cover that form, so a retry in another form would be refused as a reused key.
 */
function conditionOf(
  { kind }: ShopCommandRequest,
  revisions: readonly number[],
): { readonly ifRevision?: number; readonly ifRevisions?: readonly number[] } {
  const ifRevisions = types.isSet(revisions) ? [...revisions] : revisions;
  requireArgument(ifRevisions, 'a list', 'the option ifRevisions', '{ ifRevisions: [record.modRevision] }');
  const [ifRevision] = ifRevisions;
  const isSingle = ifRevision !== undefined && ifRevisions.length === 1 && kind.startsWith('update-');
  return isSingle ? { ifRevision } : { ifRevisions };
}
