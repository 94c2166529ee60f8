import { performance } from 'node:perf_hooks';
import type { Client } from '../../client/client.ts';
import type { CallOptions } from '../../client/options.ts';
import { invalidBodyField } from '../shared/input-validator.ts';
import { readCall } from './read-call.ts';

interface Money {
  readonly amountMinor: number;
  readonly currency: string;
}

/** Cache TTL of the currency in ms. The currency can change until the shop has its first order. */
const CACHE_TTL_MS = 1_000;

/** Caches the currency that all amounts in the shop use. */
export class ShopCurrency {
  readonly #client: Client;
  #cached: { readonly currency: string; readonly untilMs: number } | undefined;
  #refreshAtMs = Infinity;

  constructor(client: Client) {
    this.#client = client;
  }

  async read(call: CallOptions): Promise<string> {
    const nowMs = performance.now();
    if (this.#cached === undefined || nowMs >= this.#cached.untilMs) return this.#refresh(call);
    // Refreshing early prevents a cache stampede, whose reads would take half the capacity of an overloaded cluster.
    if (nowMs >= this.#refreshAtMs) void this.#refresh({}).catch(() => undefined);
    return this.#cached.currency;
  }

  async #refresh(call: CallOptions): Promise<string> {
    this.#refreshAtMs = Infinity;
    const { currency } = await this.#client.shop.settings(readCall(call));
    this.#cached = { currency, untilMs: performance.now() + CACHE_TTL_MS };
    this.#refreshAtMs = this.#cached.untilMs - CACHE_TTL_MS / 2;
    return currency;
  }

  /**
   * Returns an amount in minor units.
   *
   * @param pointer - JSON pointer to the amount in the body
   * @throws Problem `invalid` if the amount is in another currency
   */
  async toMinorUnits(amount: Money, pointer: string, call: CallOptions): Promise<number> {
    const currency = await this.read(call);
    if (amount.currency === currency) return amount.amountMinor;
    throw invalidBodyField(`${pointer}/currency`, `must be ${currency}, the currency of the shop`);
  }
}
