/** Clients of a site. They run in a separate process, so that the test cannot delay them. */

import { randomInt, randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { createSecureContext, type TLSSocket } from 'node:tls';
import { connect } from '../../../../src/client/client.ts';
import { present } from '../../../../src/lib/base/assert.ts';
import {
  type CallMetrics,
  type LoadMetrics,
  type LoadRequest,
  type LoadSite,
  type PaidOrders,
  LONG_TIMEOUTS,
  type ClientTimeouts,
  type SiteState,
} from './load-messages.ts';

/** Interval between two calls of one kind. Each call starts whether or not the previous one has finished. */
const CALL_INTERVAL_MS = 50;
/** Time between two orders. */
const ORDER_INTERVAL_MS = 250;
/** Expected number of instances of each service. */
const INSTANCES: Readonly<Record<string, number>> = { 'kvorum-gateway': 3, products: 3, search: 3 };
/** Current timeouts. The test changes them with a request. */
let timeouts: ClientTimeouts = LONG_TIMEOUTS;

/** Calls that started since the last report. */
class Calls {
  readonly #metrics: Record<string, CallMetrics> = {};
  readonly #open = new Set<Promise<void>>();
  readonly #before = cpuTime();

  begin(name: string, call: () => Promise<unknown>): void {
    const measured = this.#measure(name, call);
    this.#open.add(measured);
    void measured.then(() => this.#open.delete(measured));
  }

  /** Waits until each call has succeeded or failed, and returns the metrics. */
  async end(): Promise<LoadMetrics> {
    await Promise.all(this.#open);
    const { ranNs, waitedNs } = cpuTime();
    const ran = ranNs - this.#before.ranNs;
    return { calls: this.#metrics, slowdown: (ran + waitedNs - this.#before.waitedNs) / ran };
  }

  async #measure(name: string, call: () => Promise<unknown>): Promise<void> {
    const seen = (this.#metrics[name] ??= { done: 0, failures: [], slowestMs: 0 });
    const startMs = performance.now();
    try {
      await call();
      seen.done++;
      seen.slowestMs = Math.max(seen.slowestMs, performance.now() - startMs);
    } catch (error) {
      const { code = '', message } = error as { readonly code?: string; readonly message: string };
      seen.failures.push({ begunMs: performance.timeOrigin + startMs, reason: `${code} ${message}`.trim() });
    }
  }
}

/** Returns the CPU time of this process, and the time for which it was runnable but waited for a CPU. */
function cpuTime(): { readonly ranNs: number; readonly waitedNs: number } {
  const [ranNs = 0, waitedNs = 0] = readFileSync('/proc/self/schedstat', 'utf8').split(' ').map(Number);
  return { ranNs, waitedNs };
}

const site: LoadSite = JSON.parse(present(process.argv[2], 'the site is told'));
const secureContext = createSecureContext({ ca: site.tls.ca });
let calls = new Calls();

/** Ids of the orders whose payment was acknowledged. */
const paid: string[] = [];

function repeat(name: string, call: () => Promise<unknown>, pauseMs: number = CALL_INTERVAL_MS): void {
  setInterval(() => calls.begin(name, call), pauseMs);
}

interface GatewayRequest {
  readonly method: string;
  readonly path: string;
  readonly body?: object;
  readonly token?: string;
  /** Media type of the response. By default the response is only the id of the resource. */
  readonly accept?: string;
  /** By default, each request has its own connection. */
  readonly agent?: Agent;
}

/**
 * A connection was refused, or reset before its TLS handshake ended, so no request was sent. The kernel resets the
 * connections that wait in the backlog when a listener closes.
 */
class Unreachable extends Error {}

/** Sends a request like a client that knows all gateways: it fails over to the next gateway if one is unreachable. */
async function ask(request: GatewayRequest): Promise<string> {
  const first = randomInt(site.gateways.length);
  const ports = [...site.gateways.slice(first), ...site.gateways.slice(0, first)];
  const key = randomUUID();
  for (const [at, port] of ports.entries()) {
    try {
      return await askOne(port, request, key);
    } catch (error) {
      if (!(error instanceof Unreachable) || at === ports.length - 1) throw error;
    }
  }
  throw new Error('there is no gateway');
}

/** Opens a connection for each request. Like most HTTP clients, it resumes an earlier TLS session. */
const single = new Agent({ keepAlive: false });
/** A small connection pool, for many concurrent requests. */
const pooled = new Agent({ keepAlive: true, maxSockets: 4 });

/** Sends a request to one gateway, by default over a new connection. */
function askOne(
  port: number,
  { method, path, body, token, accept = 'text/plain', agent = single }: GatewayRequest,
  key: string,
): Promise<string> {
  const headers = {
    Authorization: `Bearer ${token ?? site.shopKey}`,
    Accept: accept,
    'Idempotency-Key': key,
    'Content-Type': 'application/json',
  };
  const destination = { host: '127.0.0.1', port, servername: 'app.example.org', agent, secureContext };
  const timeout = timeouts.gatewayMs;
  return new Promise((resolve, reject) => {
    const outgoing = request({ ...destination, method, path, headers, timeout }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (part: string) => (text += part));
      response.on('error', reject);
      response.on('end', () => {
        if (response.statusCode !== undefined && response.statusCode < 300) resolve(text.trim());
        else reject(new Error(`${method} ${path}: ${response.statusCode} ${text}`));
      });
    });
    outgoing.on('timeout', () => outgoing.destroy(new Error(`no answer in ${timeout} ms from ${port}`)));
    outgoing.on('error', (error: NodeJS.ErrnoException) => {
      const isConnected = (outgoing.socket as TLSSocket | null)?.authorized === true;
      const isUnreachable = !isConnected && (error.code === 'ECONNREFUSED' || error.code === 'ECONNRESET');
      reject(isUnreachable ? new Unreachable(error.message) : error);
    });
    outgoing.end(body && JSON.stringify(body));
  });
}

// The customer logs in before any call is measured. A login hashes a password, which takes far longer than an order.
const customerToken = await ask({ method: 'POST', path: '/v1/sessions', body: site.customer });

/** Places an order. Its payment is a call of its own, since the manual's times are for one request. */
async function order(): Promise<void> {
  const lines = [{ sku: site.sku, quantity: 1 }];
  const path = '/v1/orders?checkout=true';
  const id = await ask({ method: 'POST', path, body: { lines }, token: customerToken });
  calls.begin('gateway: POST payment', () => pay(id));
}

async function pay(id: string): Promise<void> {
  const amount = { amountMinor: 1_250, currency: 'EUR' };
  const body = { provider: 'card', reference: randomUUID(), state: 'captured', amount };
  await ask({ method: 'POST', path: `/v1/orders/${id}/payments`, body });
  paid.push(id);
}

async function stateOfOrder(id: string): Promise<string> {
  const path = `/v1/orders/${id}`;
  const text = await ask({ method: 'GET', path, accept: 'application/json', agent: pooled });
  return (JSON.parse(text) as { readonly state: string }).state;
}

const client = connect(site.endpoints, { tls: site.tls });
const product = `/v1/products/${site.productId}`;
repeat('store: put', () => client.kv.put('load', randomUUID(), { timeoutMs: timeouts.storeMs }));
repeat('store: get', () => client.kv.get('load', { timeoutMs: timeouts.storeMs }));
repeat('gateway: GET search', () => ask({ method: 'GET', path: '/search/shoes' }));
repeat('gateway: GET product', () => ask({ method: 'GET', path: product }));
repeat('gateway: POST stock', () =>
  ask({ method: 'POST', path: `${product}/stock`, body: { change: 1, reason: 'load' } }),
);
repeat('gateway: POST order', order, ORDER_INTERVAL_MS);

async function respond(request: LoadRequest): Promise<string | LoadMetrics | PaidOrders | SiteState> {
  switch (request.kind) {
    case 'count':
      await sleep(request.count * CALL_INTERVAL_MS);
      return 'begun';
    case 'patience':
      ({ timeouts } = request);
      return 'set';
    case 'figures': {
      const ended = calls;
      calls = new Calls();
      return ended.end();
    }
    case 'orders': {
      const ids = [...paid];
      const states = await Promise.all(ids.map(stateOfOrder));
      return { count: ids.length, lost: ids.filter((_, at) => states[at] !== 'paid') };
    }
    case 'state': {
      const { leader } = await client.members.list({ timeoutMs: Infinity });
      const missing = await Promise.all(
        Object.entries(INSTANCES).map(async ([service, count]) => {
          const found = await client.registry.lookup(service, { passingOnly: true, timeoutMs: Infinity });
          return Math.max(0, count - found.length);
        }),
      );
      return { leader, missing: missing.reduce((sum, count) => sum + count, 0) };
    }
  }
}

process.on('message', (request: LoadRequest) => {
  void respond(request).then((text) => process.send?.(text));
});
process.on('disconnect', () => process.exit());
