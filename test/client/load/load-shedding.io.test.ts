import { expect, test } from 'vitest';
import type { ClientOptions } from '../../../src/client/options.ts';
import { type LoadProgram, type Outcome, type Part, runPrograms } from './load-program.ts';

/** With a round trip of about 100 ms through the cluster, this window completes about 150 calls a second. */
const WINDOW = 16;
/** Three times that capacity, for 20 s. */
const FLOOD: Part = { shape: 'stream', width: 45, count: 9_000 };
/** How long a call with the default timeout may be queued in an overload. */
const HALF_TIMEOUT_MS = 2_500;

async function run(parts: readonly Part[], options: ClientOptions = {}, rest: Partial<LoadProgram> = {}) {
  const program = { seed: 1, latencyMs: 25, options: { inFlightMax: WINDOW, ...options }, parts, ...rest };
  const { outcomes, lost, durationMs } = (await runPrograms([program]))[0]!;
  expect(lost).toEqual([]);
  return { first: outcomes[0]!, last: outcomes.at(-1)!, durationMs };
}

const failures = (outcomes: readonly Outcome[]) => outcomes.filter(({ code }) => code !== 'ok');
const unknowns = (outcomes: readonly Outcome[]) => outcomes.filter(({ isUnknown }) => isUnknown).length;
const longestMs = (outcomes: readonly Outcome[]) =>
  Math.max(...outcomes.map(({ startMs, endMs }) => endMs - startMs));

const refusals = (outcomes: readonly Outcome[]) => outcomes.filter(({ code }) => code === 'TOO_BUSY').length;

test('a burst may use its whole timeout, and a longer one has no unknown outcome', async () => {
  const burst = { shape: 'burst', count: 600 } as const;
  const { durationMs } = await run([burst]);
  expect(failures((await run([{ ...burst, timeoutMs: durationMs / 0.97 }])).first)).toEqual([]);
  const { first } = await run([{ ...burst, timeoutMs: durationMs / 2 }]);
  expect(failures(first).length).toBeGreaterThan(250);
  expect(unknowns(first)).toBe(0);
});

test.for([
  { pauses: [{ of: 'application', atMs: 300, forMs: 2_700 }] },
  { stall: { atMs: 300, forMs: 100, syncMs: 2_700 }, electionMs: 10_000 },
] as const)('one slow round trip does not shed a burst that still has enough time (%j)', async (delay) => {
  const { first, durationMs } = await run([{ shape: 'burst', count: 150 }], {}, delay);
  expect(failures(first)).toEqual([]);
  expect(durationMs).toBeGreaterThan(3_000);
});

test('a lasting overload is shed before its first timeout, keeps its goodput, and ends with the load', async () => {
  const { first, last } = await run([FLOOD, { shape: 'burst', count: 500, atMs: 21_500 + HALF_TIMEOUT_MS }]);
  expect(failures(first)[0]).toMatchObject({ code: 'TOO_BUSY' });
  expect(unknowns(first)).toBe(0);
  expect(longestMs(first.filter(({ startMs }) => startMs > 9_000))).toBeLessThan(HALF_TIMEOUT_MS + 500);
  const successes = (untilMs: number) =>
    first.filter(({ code, endMs }) => code === 'ok' && endMs < untilMs).length;
  expect(successes(20_000)).toBeGreaterThan(0.9 * 4 * successes(5_000));
  expect(failures(last)).toEqual([]);
});

test.for(['fenced put', 'get'] as const)('in a lasting overload, no %s times out', async (call) => {
  const { first } = await run([{ ...FLOOD, call, count: 4_000 }]);
  expect(new Set(first.map(({ code }) => code))).toEqual(new Set(['ok', 'TOO_BUSY']));
});

test('slow disks cause shedding too', async () => {
  const { first } = await run([{ ...FLOOD, width: 10, count: 1_500 }], {}, { syncMs: 300 });
  expect(longestMs(first.filter(({ startMs }) => startMs > 9_000))).toBeLessThan(HALF_TIMEOUT_MS + 2_000);
});

test("one call's short timeout does not shed an import", async () => {
  const { first, last } = await run([
    { shape: 'burst', count: 500 },
    { shape: 'burst', count: 1, atMs: 10, timeoutMs: 1_000 },
  ]);
  expect(last).toMatchObject([{ code: 'TIMEOUT' }]);
  expect(failures(first)).toEqual([]);
});

test('with queueTimeoutMs, a lasting overload is shed before any timeout', async () => {
  const { first } = await run([{ ...FLOOD, count: 4_500 }], { queueTimeoutMs: 750 });
  expect(new Set(first.map(({ code }) => code))).toEqual(new Set(['ok', 'TOO_BUSY']));
  expect(longestMs(first)).toBeLessThan(1_200);
});

test('with queueTimeoutMs, a long burst beside a few other calls is still sent', async () => {
  const { first, last } = await run(
    [
      { shape: 'burst', count: 500 },
      { shape: 'stream', count: 20 },
    ],
    { queueTimeoutMs: 750 },
  );
  expect(longestMs(first)).toBeGreaterThan(2_000);
  expect(failures([...first, ...last])).toEqual([]);
});

test('with queueTimeoutMs, calls that waited through a failover are still sent', async () => {
  const pauses = [{ of: 'leader', atMs: 0, forMs: 60_000 }] as const;
  const { first } = await run(
    [{ shape: 'stream', width: 30, count: 240 }],
    { queueTimeoutMs: 200, timeoutMs: 10_000 },
    { pauses },
  );
  expect(failures(first)).toEqual([]);
});

test('an explicit queueBytesMax always applies, and the default only after a timeout', async () => {
  const large = { shape: 'burst', count: 40, valueBytes: 10_000 } as const;
  const { first, last } = await run(
    [
      { ...large, atMs: 500 },
      { ...large, atMs: 2_000 },
    ],
    { queueBytesMax: 100_000 },
  );
  for (const burst of [first, last]) expect(failures(burst)).toHaveLength(40 - WINDOW - 10);

  // These time out behind the flood, unless they are refused at once.
  const huge = { shape: 'burst', count: 100, valueBytes: 2 ** 20, timeoutMs: 1 } as const;
  const byDefault = await run([
    { ...huge, timeoutMs: 50, atMs: 2_000 },
    { ...FLOOD, count: 5_000 },
    { ...huge, atMs: 10_000 },
  ]);
  expect([refusals(byDefault.first), refusals(byDefault.last)]).toEqual([0, 100 - 16]);
});

test('a lock and a job are renewed until their release and acknowledgement have left the queue', async () => {
  const options = { timeoutMs: 600_000, inFlightMax: 2 };
  const { first, durationMs } = await run([{ shape: 'burst', call: 'fenced put', count: 900 }], options, {
    releaseAtMs: 10,
  });
  expect(durationMs).toBeGreaterThan(40_000);
  expect(failures(first)).toEqual([]);
});

test('renewals pass a full queue, and get half of the slots beside batches', async () => {
  const parts = [
    { shape: 'burst', count: 700 },
    { shape: 'burst', call: 'keep-alive', count: 80, atMs: 1 },
  ] as const;
  const { first, last } = await run(parts, { queueMax: 500 });
  expect(failures(first)[0]).toMatchObject({ code: 'TOO_BUSY' });
  expect(failures(last)).toEqual([]);
  expect(longestMs(last)).toBeLessThan(1_500);
});

test.for(['keep-alive', 'heartbeat', 'report', 'extend'] as const)(
  "a backlog of the application's own %s calls costs it no lock or lease",
  async (call) => {
    const { first, durationMs } = await run([{ shape: 'burst', call, count: 1_000, timeoutMs: 600_000 }], {
      inFlightMax: 2,
    });
    expect(failures(first)).toEqual([]);
    expect(durationMs).toBeGreaterThan(40_000);
  },
);

test('an overload is also shed if its deadlines are signals, but calls without one are still sent', async () => {
  const { first, last } = await run([
    { ...FLOOD, count: 4_500, signalMs: 3_000 },
    { shape: 'burst', count: 100, atMs: 8_000 },
  ]);
  expect(unknowns(first)).toBeLessThanOrEqual(WINDOW);
  expect(failures(last)).toEqual([]);
});

test('a call with a signal and a longer timeout is not shed for the expired signals of others', async () => {
  const { first, last } = await run([
    { ...FLOOD, count: 4_500, signalMs: 3_000 },
    { shape: 'burst', count: 100, atMs: 8_000, signalMs: 600_000, timeoutMs: 60_000 },
  ]);
  expect(refusals(first)).toBeGreaterThan(0);
  expect(failures(last)).toEqual([]);
});

test('expired signals do not shed a pool whose calls have other signals', async () => {
  const { first, last } = await run([
    { shape: 'pool', width: 150, count: 700, signalMs: 600_000 },
    { shape: 'stream', count: 30, signalMs: 1_000 },
  ]);
  expect(unknowns(last)).toBeGreaterThan(0);
  expect(failures(first)).toEqual([]);
});

test.for<Part[]>([
  [{ shape: 'pool', width: 200, count: 1_500 }],
  [
    { shape: 'burst', count: 450 },
    { shape: 'burst', count: WINDOW, atMs: 800 },
  ],
])('with queueTimeoutMs, a backlog that does not grow is served (%#)', async (parts) => {
  const { first } = await run(parts, { queueTimeoutMs: 750 });
  expect(longestMs(first)).toBeGreaterThan(1_000);
  expect(failures(first)).toEqual([]);
});

test("a job's progress stays behind the writes that it reports", async () => {
  const { first, last } = await run([
    { shape: 'burst', count: 200 },
    { shape: 'burst', call: 'progress', count: 1, atMs: 1 },
  ]);
  expect(last[0]!.endMs).toBeGreaterThanOrEqual(first.at(-1)!.endMs);
});

test('the default of queueBytesMax refuses no lease', async () => {
  const huge = { shape: 'burst', count: 100, valueBytes: 2 ** 20, timeoutMs: 50, atMs: 10_000 } as const;
  const { first, last } = await run([
    huge,
    { ...FLOOD, count: 5_000 },
    { shape: 'burst', call: 'grant', count: 1, atMs: 10_001 },
  ]);
  expect([first[0], last[0]]).toMatchObject([{ code: 'TOO_BUSY' }, { code: 'ok' }]);
});
