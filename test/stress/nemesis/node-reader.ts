import { once } from 'node:events';
import { WebSocket } from 'ws';
import { waitUntil } from '../../../cluster/wait-until.ts';
import { binaryText, bytesText } from '../../../src/client/bytes.ts';
import type { RegistryQueryResult } from '../../../src/core/machine/features/registry/registry-types.ts';
import type { Order, Product, ShopQueryResult } from '../../../src/core/machine/features/shop/shop-types.ts';
import type { KvQueryResult } from '../../../src/core/machine/store/keys/kv-types.ts';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import { encodeClientFrames } from '../../../src/wire/client-codec.ts';
import type { ServerFrame } from '../../../src/wire/frames.ts';
import { decodeServerFrames } from '../../../src/wire/server-codec.ts';
import type { FinalKey, FinalState } from './checks/evidence.ts';
import { SERVICE } from './workloads/registry.ts';

const RESPONSE_TIMEOUT_MS = 10_000;
const PAGE = 1_000;

/** Reads the whole state of one node directly from that node. Unlike a client, it does not follow the leader. */
export async function readNode(id: NodeId, address: string, userIds: readonly number[]): Promise<FinalState> {
  const node = await NodeReader.connect(id, address);
  try {
    const keys = await node.keys();
    const products = await node.products();
    const orders: Order[] = [];
    for (const userId of userIds) orders.push(...(await node.orders(userId)));
    return { keys, products, orders, instances: await node.instances() };
  } finally {
    node.close();
  }
}

class NodeReader {
  readonly #id: NodeId;
  readonly #socket: WebSocket;
  readonly #responses = new Map<number, ServerFrame>();
  #request = 0;

  private constructor(id: NodeId, socket: WebSocket) {
    this.#id = id;
    this.#socket = socket;
    socket.on('error', () => undefined); // an error surfaces as a missing response
    socket.on('message', (data: Buffer) => {
      for (const frame of decodeServerFrames(data))
        if ('request' in frame) this.#responses.set(frame.request, frame);
    });
  }

  static async connect(id: NodeId, address: string): Promise<NodeReader> {
    const socket = new WebSocket(`ws://${address}/client`, { perMessageDeflate: false });
    const reader = new NodeReader(id, socket);
    await once(socket, 'open');
    socket.send(encodeClientFrames([{ kind: 'hello', clusterId: undefined, client: 'nemesis' }]));
    return reader;
  }

  async keys(): Promise<ReadonlyMap<string, FinalKey>> {
    const keys = new Map<string, FinalKey>();
    for (let from = '\0', more = true; more;) {
      const page = await this.#query<KvQueryResult>('kv', { kind: 'range', from, limit: PAGE });
      if (page.kind !== 'range') throw new TypeError('a range is answered by a range');
      for (const { key, value, version, modRevision } of page.entries) {
        keys.set(binaryText(key), { text: bytesText(value), version, modRevision });
      }
      more = page.more;
      from = `${page.entries.at(-1)?.key}\0`;
    }
    return keys;
  }

  async products(): Promise<readonly Product[]> {
    const products: Product[] = [];
    for (let more = true; more;) {
      const after = products.at(-1)?.productId ?? 0;
      const page = await this.#query<ShopQueryResult>('shop', { kind: 'list-products', after });
      if (page.kind !== 'products') throw new TypeError('products were asked for');
      products.push(...page.products);
      more = page.more;
    }
    return products;
  }

  async orders(userId: number): Promise<readonly Order[]> {
    const orders: Order[] = [];
    for (let more = true; more;) {
      const after = orders.at(-1)?.orderId ?? 0;
      const page = await this.#query<ShopQueryResult>('shop', { kind: 'list-orders', userId, after });
      if (page.kind !== 'orders') throw new TypeError('orders were asked for');
      orders.push(...page.orders);
      more = page.more;
    }
    return orders;
  }

  async instances(): Promise<readonly string[]> {
    const result = await this.#query<RegistryQueryResult>('registry', { kind: 'lookup', service: SERVICE });
    if (result.kind !== 'lookup') throw new TypeError('a lookup is answered by a lookup');
    return result.instances.map(({ id, status }) => `${id} ${status}`);
  }

  close(): void {
    this.#socket.terminate();
  }

  async #query<T>(machine: string, body: unknown): Promise<T> {
    const request = ++this.#request;
    this.#socket.send(encodeClientFrames([{ kind: 'query', request, machine, body, consistency: 'stale' }]));
    const what = `an answer of node ${this.#id}`;
    const response = await waitUntil({ what, timeoutMs: RESPONSE_TIMEOUT_MS }, () =>
      this.#responses.get(request),
    );
    this.#responses.delete(request);
    if (response.kind !== 'result') throw new Error(`node ${this.#id}: ${JSON.stringify(response)}`);
    return response.result as T;
  }
}
