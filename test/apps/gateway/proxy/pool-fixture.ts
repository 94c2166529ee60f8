import { onTestFinished } from 'vitest';
import { PROXY_LIMITS, type ProxyLimits } from '../../../../src/apps/gateway/proxy-limits.ts';
import { Http1Pool } from '../../../../src/http/forwarding/http1-pool.ts';

/** Creates a connection pool for one instance, which is closed at the end of the test. */
export function openPool(url: string, limits: Partial<ProxyLimits> = {}): Http1Pool {
  const { hostname: address, port } = new URL(url);
  const pool = new Http1Pool({ address, port: Number(port) }, { ...PROXY_LIMITS, ...limits });
  onTestFinished(() => pool.close());
  return pool;
}

/**
 * Sends a request without a body. Returns `answered`, or what went wrong.
 *
 * @param onPart - called for each part of the response's body but the last
 */
export function ask(pool: Http1Pool, method: 'GET' | 'POST' = 'GET', onPart?: () => void): Promise<string> {
  return new Promise((resolve) => {
    const request = {
      method,
      version: '1.1',
      scheme: 'http',
      authority: 'a',
      path: '/',
      fields: [],
      length: undefined,
      isEnd: true,
      upgrade: undefined,
      isAwaitingContinue: false,
      isIdempotent: method === 'GET',
      isRetry: false,
      client: undefined,
      isLogin: false,
    } as const;
    pool.send(request, {
      onInterim: () => undefined,
      onHead: () => undefined,
      onBody: (_, isEnd) => (isEnd ? resolve('answered') : onPart?.()),
      onTrailers: () => undefined,
      onFailure: (failure, reason) => resolve(`${failure}: ${reason}`),
      onWritable: () => undefined,
    });
  });
}
