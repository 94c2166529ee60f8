import { expect, test } from 'vitest';
import type { HandledRequest, RequestPart } from '../../../../src/service/handled-request.ts';
import { readRequest } from '../../../../src/service/requests/read-request.ts';
import { barOf, requestTree } from '../../../../src/service/requests/request-tree.ts';

function handled(
  service: string,
  startMs: number,
  durationMs: number,
  more: Partial<HandledRequest>,
): HandledRequest {
  const summary = {
    id: 'r1',
    service,
    instance: `${service}-1`,
    startMs,
    tookMs: durationMs,
    method: 'GET',
    path: '/7',
  };
  return { ...summary, route: 'all', status: 200, state: 'good', parts: [], ...more };
}

function call(name: string, startMs: number, durationMs: number, span: string): RequestPart {
  return { kind: 'call', name, instance: `${name}-1`, span, startMs, tookMs: durationMs, outcome: '200' };
}

test("the spans of a request form one tree, even if the hosts' clocks differ", () => {
  const get: RequestPart = { kind: 'store', name: 'kv get', startMs: 10, tookMs: 5, outcome: 'ok' };
  const rows = requestTree([
    handled('users', 9_999_999, 50, { parent: 'b', parts: [get] }),
    handled('orders', 1_000_040, 80, { parent: 'a', parts: [call('users', 20, 55, 'b'), get] }),
    handled('kvorum-gateway', 1_000_000, 100, { parts: [call('orders', 10, 85, 'a')] }),
  ]);
  expect(rows.map(({ branch, name, startMs }) => `${branch}${name} @${startMs}`)).toEqual([
    'kvorum-gateway/kvorum-gateway-1 GET /7 @0',
    '└─ orders/orders-1 GET /7 @10',
    // The callee started at most 5 ms after the call, whatever its own clock says.
    '   ├─ users/users-1 GET /7 @35',
    '   │  └─ store: kv get @50',
    '   └─ store: kv get @25',
  ]);
  expect(barOf({ branch: '', name: '', outcome: '', startMs: 50, tookMs: 25 }, 100, 8)).toBe('    ██');
});

test('unknown and malformed fields in a response from another release are ignored', () => {
  const request = handled('users', 1, 2, { parts: [call('orders', 1, 1, 'a')] });
  expect(readRequest(JSON.parse(JSON.stringify(request)))).toEqual(request);
  const odd = { ...request, path: 7, error: {}, parts: [null, { kind: 'new' }, 'x'], future: true };
  expect(readRequest(odd)).toEqual({ ...request, path: '', parts: [] });
  for (const wrong of [undefined, null, 7, [], {}, { ...request, state: 'odd' }])
    expect(readRequest(wrong)).toBeUndefined();
});
