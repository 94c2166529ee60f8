import type { Random } from '../../../src/lib/base/random.ts';
import type { Web, WebResponse } from './web.ts';

interface OrderBody {
  readonly id: number;
  readonly total: { readonly amountMinor: number; readonly currency: string };
}

/** A completed order, as seen by its shopper. */
export interface Purchase {
  readonly orderId: number;
  /** Reference under which the payment provider reported the payment. */
  readonly reference: string;
  readonly amountMinor: number;
}

export interface ShopperOptions {
  readonly web: Web;
  /** Number of the shopper, from which its name is derived. */
  readonly number: number;
  readonly random: Random;
  /** Key with which the payment provider authenticates. */
  readonly serviceKey: string;
  readonly sku: string;
}

/**
 * A customer who repeatedly tries to buy a scarce product. Some shoppers double-click, some give up, and the payment
 * provider reports some payments twice.
 */
export class Shopper {
  readonly bought: Purchase[] = [];
  readonly #options: ShopperOptions;
  readonly #name: string;
  #token = '';
  #keys = 0;

  constructor(options: ShopperOptions) {
    this.#options = options;
    this.#name = `shopper-${options.number}`;
  }

  async signUp(): Promise<void> {
    const { web } = this.#options;
    const name = this.#name;
    const person = { name, email: `${name}@example.org`, password: `password of ${name}` };
    expectStatus(await web.send({ method: 'POST', path: '/v1/users', body: person, key: this.#key() }), 201);
    const login = { name, password: person.password };
    const response = await web.send({ method: 'POST', path: '/v1/sessions', body: login, key: this.#key() });
    this.#token = (expectStatus(response, 201) as { readonly token: string }).token;
  }

  /** Fills a cart, and buys it if the product is in stock. `mayCancel` says whether the shopper may give up. */
  async shop({ mayCancel }: { readonly mayCancel: boolean }): Promise<void> {
    const { random, sku } = this.#options;
    const cart = expectStatus(
      await this.#post('/v1/orders', { lines: [{ sku, quantity: 1 }] }),
      201,
    ) as OrderBody;
    const checkout = await this.#post(`/v1/orders/${cart.id}/checkout`, {}, random.chance(0.1));
    const givesUp = mayCancel && random.chance(0.3);
    if (checkout.status === 409 || givesUp) {
      expectStatus(await this.#post(`/v1/orders/${cart.id}/cancel`, {}), 200);
      return;
    }
    await this.#pay(expectStatus(checkout, 200) as OrderBody);
  }

  /** Reports the payment as the payment provider would, and records the purchase. */
  async #pay({ id, total }: OrderBody): Promise<void> {
    const { web, random, serviceKey } = this.#options;
    const reference = `${this.#name}-${id}`;
    const body = { provider: 'bank', reference, amount: total, state: 'captured' };
    const report = (): Promise<WebResponse> =>
      web.send({
        method: 'POST',
        path: `/v1/orders/${id}/payments`,
        token: serviceKey,
        body,
        key: this.#key(),
      });
    const reports = await Promise.all(random.chance(0.2) ? [report(), report()] : [report()]);
    for (const response of reports) expectStatus(response, 200);
    this.bought.push({ orderId: id, reference, amountMinor: total.amountMinor });
  }

  /**
   * Sends a request once, or twice concurrently with the same idempotency key. A rejected request has no effect, so its
   * duplicate may still succeed.
   */
  async #post(path: string, body: object, twice = false): Promise<WebResponse> {
    const request = { method: 'POST', path, token: this.#token, body, key: this.#key() } as const;
    const { web } = this.#options;
    if (!twice) return web.send(request);
    const [first, second] = await Promise.all([web.send(request), web.send(request)]);
    const isSame = JSON.stringify(first.body) === JSON.stringify(second.body);
    if (first.status < 300 && second.status < 300 && !isSame)
      throw new Error(`${path} had an effect for each of two clicks`);
    return first.status < 300 ? first : second;
  }

  #key(): string {
    return `${this.#name}/${++this.#keys}`;
  }
}

function expectStatus({ status, body }: WebResponse, wanted: number): unknown {
  if (status === wanted) return body;
  throw new Error(`the shop answered ${status}, not ${wanted}: ${JSON.stringify(body)}`);
}
