/** What a node counts for each request between its arrival and its response. */

import { expect, onTestFinished, test, vi } from 'vitest';
import { packBatch } from '../../../src/core/machine/root/batch/batch-requests.ts';
import { createRoot } from '../../../src/core/machine/root/root.ts';
import { createKv } from '../../../src/core/machine/store/kv/kv.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { ClientRequests } from '../../../src/node/clients/client-requests.ts';
import { DeletionParts } from '../../../src/node/clients/deletion-parts.ts';
import { MessageMemory } from '../../../src/node/clients/message-memory.ts';
import { RequestQuotas } from '../../../src/node/clients/request-quotas.ts';
import { nodeConfig } from '../../../src/node/config.ts';
import { Account } from '../../../src/node/costs/cost-history.ts';
import { SlowRequestLog } from '../../../src/node/costs/slow-request-log.ts';
import { SILENT_LOG } from '../../../src/node/event-log.ts';
import { Metrics } from '../../../src/node/metrics/metrics.ts';
import { GET_BATCHES_PROTOCOL } from '../../../src/wire/wire-limits.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import type { Untyped } from '../../support/untyped.ts';

const BYTES = 100;
const ROOT = createRoot([createKv()]);
const { limits: LIMITS } = nodeConfig({
  id: 1,
  clusterId: 'c',
  directory: 'none',
  members: [{ id: 1, address: 'a:1' }],
});
const put = (key: string) => ({ kind: 'put', key, value: new Uint8Array(1) }) as const;
const REFUSED = { kind: 'refused', code: 'DENIED', message: 'no' };
const FRAMES = {
  put: { kind: 'command', body: put('a') },
  puts: { kind: 'command', body: packBatch(['a', 'b', 'c'].map(put)) },
  get: { kind: 'query', body: { kind: 'get', key: 'a' } },
  gets: { kind: 'query', body: { kind: 'gets', keys: ['a', 'b', 'c'] } },
};

function setUp(limits: object = {}, refusal?: object) {
  onTestFinished(() => void vi.restoreAllMocks());
  const metrics = new Metrics();
  const inputs: Untyped[] = [];
  const pushed: Untyped[] = [];
  const principal = { user: 'a', address: '127.0.0.1', revalidate: () => undefined };
  const connection: Untyped = {
    client: { principal, protocol: PROTOCOL_VERSION },
    account: new Account('client', principal),
    inFlight: 0,
    load: { requests: 0, bytes: 0, meanBytes: 0 },
    push: (frame: unknown) => pushed.push(frame),
  };
  const options: Untyped = {
    root: ROOT,
    limits: { ...LIMITS, ...limits },
    metrics,
    log: SILENT_LOG,
    refusal: () => refusal,
    records: () => undefined,
    leader: () => 2,
    roundTripMs: () => undefined,
    onInput: (input: unknown) => inputs.push(input),
  };
  const requests = new ClientRequests(options, new MessageMemory());
  return {
    requests,
    connection,
    metrics,
    inputs,
    pushed,
    /** Returns the code with which the request is refused, if it is. */
    take: (frame: object): string | undefined => {
      pushed.length = 0;
      requests.take(connection, { request: 7, machine: 'kv', ...frame } as Untyped, BYTES);
      return pushed[0]?.code;
    },
    /** Replies to the oldest request. Returns the connections to flush. */
    reply: (reply: object = { kind: 'result', result: [] }): readonly unknown[] => {
      const touched = new Set<never>();
      requests.reply({ ...reply, caller: inputs.shift().caller } as Untyped, touched, performance.now());
      return [...touched];
    },
    /** Returns the metrics' numbers of served and of failed requests. */
    counts: () => ({
      served: metrics.requests.all.reduce((sum, { durations }) => sum + durations.report().at(-1)!.count, 0),
      ...Object.fromEntries(metrics.requests.all.flatMap(({ failed }) => [...failed])),
    }),
  };
}

test.for<readonly [keyof typeof FRAMES, number, object, object]>([
  ['put', 1, { kind: 'result', result: {} }, { served: 1 }],
  ['get', 1, { kind: 'result', result: {} }, { served: 1 }],
  ['puts', 3, { kind: 'result', result: [1, 1, 1, REFUSED, { kind: 'other' }] }, { served: 2, DENIED: 1 }],
  ['gets', 3, { kind: 'result', result: [[], null, []] }, { served: 2 }],
  ['gets', 3, { kind: 'error', code: 'TOO_BUSY' }, { served: 0, TOO_BUSY: 3 }],
  [
    'puts',
    3,
    { kind: 'error', code: 'DENIED', writes: [REFUSED, REFUSED, { ...REFUSED, code: 'NO_SPACE' }] },
    { served: 0, DENIED: 2, NO_SPACE: 1 },
  ],
])('%s counts as %i in flight, and after %j as %j', ([name, size, response, expected]) => {
  for (const timeLeftMs of [undefined, 50]) {
    const { requests, connection, take, reply, counts, inputs, pushed } = setUp();
    const { account, load } = connection;
    const inFlight = (): readonly unknown[] => [
      requests.size,
      connection.inFlight,
      load.requests,
      load.bytes,
    ];
    const isQuery = FRAMES[name].kind === 'query';
    const isGauged = timeLeftMs !== undefined;
    take({ ...FRAMES[name], timeLeftMs });
    expect(inFlight()).toEqual(isGauged ? [1, size, size, BYTES] : [1, size, 0, 0]);
    expect([account.requests, account.writtenBytes]).toEqual([size, isQuery ? 0 : BYTES]);
    expect(connection.reportedInFlightMax).toBe(isGauged ? LIMITS.requestsInFlightMax : undefined);
    expect([requests.isToQuery(inputs[0]), requests.find(inputs[0].caller)?.costMs]).toEqual([isQuery, 0]);
    connection.account = undefined;
    expect(reply(response)).toEqual([connection]);
    expect([inFlight(), counts(), connection.recipient]).toEqual([[0, 0, 0, 0], expected, account]);
    expect(pushed).toMatchObject([{ ...response, request: 7 }]);
  }
});

test("deadlines count from a request's arrival", () => {
  using clock = StoppedClock.ofServers();
  const { take, inputs } = setUp();
  take({ ...FRAMES.puts, timeLeftMs: 9, writesLeftMs: [0, 5, 9] });
  take(FRAMES.get);
  const writeDeadlinesMs = [0, 5, 9].map((ms) => clock.nowMs + ms);
  expect(inputs).toMatchObject([{ deadlineMs: clock.nowMs + 9, writeDeadlinesMs }, { deadlineMs: Infinity }]);
});

test.for([{ requestsInFlightMax: 2 }, { requestBytesInFlightMax: 2 * BYTES }])(
  '%j admits two requests at a time',
  (limits) => {
    const { take, reply, counts } = setUp(limits);
    expect([take(FRAMES.put), take(FRAMES.get), take(FRAMES.puts)]).toEqual([
      undefined,
      undefined,
      'TOO_BUSY',
    ]);
    reply();
    expect([take(FRAMES.put), take(FRAMES.put)]).toEqual([undefined, 'TOO_BUSY']);
    expect(counts()).toEqual({ served: 1, TOO_BUSY: 4 });
  },
);

test('an invalid request is refused, counts as one, and adds no name to the metrics', () => {
  const { take, metrics, connection, inputs, pushed } = setUp();
  const batches = [0, 1.5, 2 ** 20].map((count) => ({
    kind: 'command',
    body: { ...FRAMES.puts.body, count },
  }));
  const swapped = [
    { ...FRAMES.puts, kind: 'query' },
    { ...FRAMES.gets, kind: 'command' },
  ];
  for (const frame of [...batches, ...swapped]) expect(take(frame)).toBe('BAD_REQUEST');
  expect(take({ ...FRAMES.get, machine: 'any text' })).toBe('UNKNOWN_MACHINE');
  expect(pushed[0]).toMatchObject({ request: 7, leader: 2, outcome: 'not-applied' });
  expect(pushed[0]).not.toHaveProperty('retryAfterMs');
  expect(metrics.requests.all.map(({ machine }) => machine)).toEqual(['kv', 'kv', 'unknown']);
  expect([connection.account.requests, inputs]).toEqual([6, []]);
  expect(setUp({}, { code: 'SHUTTING_DOWN' }).take(FRAMES.get)).toBe('SHUTTING_DOWN');
});

test('a quota counts each write of a batch, and empties a batch of gets', () => {
  const { take, requests, connection, inputs, pushed, metrics } = setUp();
  const takesGets = (protocol: number): boolean =>
    requests.takesGetBatches({ client: { ...connection.client, protocol } } as Untyped, 0);
  expect([takesGets(GET_BATCHES_PROTOCOL - 1), takesGets(GET_BATCHES_PROTOCOL)]).toEqual([false, true]);
  let tokens = 2;
  vi.spyOn(RequestQuotas.prototype, 'hasAny', 'get').mockReturnValue(true);
  vi.spyOn(RequestQuotas.prototype, 'limits').mockReturnValue(true);
  vi.spyOn(RequestQuotas.prototype, 'take').mockImplementation(() =>
    tokens-- > 0 ? undefined : { message: 'quota', retryAfterMs: 5 },
  );
  const addLatency = vi.spyOn(metrics.costs.history, 'addLatency').mockReturnValue();
  expect([take(FRAMES.gets), take(FRAMES.puts), connection.account.throttled]).toEqual([
    undefined,
    undefined,
    1,
  ]);
  expect(inputs[0].body.keys).toEqual([]);
  connection.account.nextLatencyAtMs = Infinity;
  for (const frame of [FRAMES.get, FRAMES.puts]) {
    take(frame);
    expect(pushed).toMatchObject([{ code: 'TOO_BUSY', retryAfterMs: 5 }]);
  }
  expect([connection.account.throttled, addLatency.mock.calls.length]).toEqual([5, 1]);
});

test('a request is logged from slowRequestMs on, and its latency is sampled when its account is due', () => {
  using clock = StoppedClock.ofServers();
  const { take, reply, requests, connection, metrics } = setUp({ slowRequestMs: 10 });
  const slow = vi.spyOn(SlowRequestLog.prototype, 'add');
  const addLatency = vi.spyOn(metrics.costs.history, 'addLatency');
  for (const durationMs of [9, 10]) {
    connection.account.nextLatencyAtMs = clock.nowMs + 10;
    take(FRAMES.get);
    clock.advance(durationMs);
    reply();
  }
  expect(slow.mock.calls).toMatchObject([[{ durationMs: 10 }]]);
  expect(addLatency.mock.calls).toEqual([[connection.account, 10, clock.nowMs]]);
  const ticks = [vi.spyOn(SlowRequestLog.prototype, 'tick'), vi.spyOn(metrics.costs.history, 'tick')];
  requests.tick(clock.nowMs);
  for (const tick of ticks) expect(tick).toHaveBeenCalledOnce();
});

test('only the part of a deletion is resized, and its result is reported', () => {
  const { take, reply, inputs } = setUp();
  const body = { kind: 'delete-prefix', prefix: 'a', keysMax: 500 };
  vi.spyOn(DeletionParts.prototype, 'resize').mockReturnValue({ ...body, keysMax: 9 } as Untyped);
  const replied = vi.spyOn(DeletionParts.prototype, 'replied').mockReturnValue();
  for (const frame of [FRAMES.put, { kind: 'command', body }]) take(frame);
  expect(inputs.map(({ command }) => command.body.keysMax)).toEqual([undefined, 9]);
  for (const result of ['put', 'deleted']) reply({ kind: 'result', result });
  expect(replied.mock.calls.map(([, deletion, result]) => [deletion, result])).toEqual([[body, 'deleted']]);
});

test('an internal request gets its reply, and touches no connection', async () => {
  const { requests, reply } = setUp();
  const response = requests.ask((caller) => ({ caller }) as Untyped);
  expect([requests.size, reply({ kind: 'result', result: 1 }), requests.size]).toEqual([1, [], 0]);
  expect(await response).toMatchObject({ result: 1 });
});

test('a batch loads the node by its cost, which is less than that of its items', () => {
  const { take, requests } = setUp();
  const arrived = vi.spyOn(requests.load, 'arrived');
  take({ kind: 'query', body: { kind: 'gets', keys: Array.from('abcdefghi') }, timeLeftMs: 9 });
  take({
    kind: 'command',
    body: packBatch([put('a'), put('b'), { kind: 'delete', key: 'a' }, { kind: 'delete', key: 'b' }]),
    timeLeftMs: 9,
  });
  expect(arrived.mock.calls.map(([, , size, cost]) => [size, cost])).toEqual([
    [9, 2],
    [4, 3],
  ]);
});
