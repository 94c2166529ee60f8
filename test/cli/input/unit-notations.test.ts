/** Every input that takes a duration or a size accepts the same notations. */

import { expect, test } from 'vitest';
import { readCheck } from '../../../src/apps/consul/checks/check-definition.ts';
import { readSettings } from '../../../src/apps/gateway/settings/reading/read-settings.ts';
import type { GatewaySettings } from '../../../src/routing/gateway-settings.ts';
import { compileSettings } from '../../../src/routing/routes/compile-settings.ts';
import { inputsOf, typed } from '../all-options.ts';

const TIMES = ['90m', '1h30m', '1h 30m', '1.5h', '90 min', '5400s', '5400 seconds', '5400000ms', '1H30M'];
const TIME_MS = 5_400_000;
const WEEKS = ['2w', '14d', '2 weeks'];
const SIZES = ['64k', '64K', '64Ki', '64KiB', '64 KiB', '65536', '65536B', '65.536 kB', '0.0625m'];
const SIZE = 65_536;

/** Flags that take points in time. */
const MOMENTS = /--(?:since|until|at|time)$/;

test('all flags accept the same notations for a duration', async () => {
  const flags = [...(await inputsOf('time')), ...(await inputsOf('ttl')), ...(await inputsOf('ms'))];
  const durationInputs = flags.filter(({ flag }) => !MOMENTS.test(flag));
  expect(durationInputs.map(({ flag }) => flag)).toEqual(
    expect.arrayContaining(['kvorum get --timeout', 'kvorum lease grant ttl', 'kvorum node --tick-ms']),
  );
  expect(durationInputs.length).toBeGreaterThan(30);
  for (const { flag, option } of durationInputs)
    expect([flag, ...TIMES.map((text) => timeOf(option, text))]).toEqual([flag, ...TIMES.map(() => TIME_MS)]);
  for (const { flag, option } of durationInputs)
    expect([flag, ...WEEKS.map((text) => timeOf(option, text))]).toEqual([
      flag,
      ...WEEKS.map(() => 224 * TIME_MS),
    ]);
});

test('a number without a unit uses the default unit of its flag', async () => {
  const seconds = (await inputsOf('time')).filter(({ flag }) => !MOMENTS.test(flag));
  for (const { option } of seconds) expect(timeOf(option, '5400')).toBe(TIME_MS);
  for (const { option } of await inputsOf('ms')) expect(typed(option, '5400')).toBe(5_400);
  const days = (await inputsOf('number')).filter(({ flag }) => flag.endsWith(' --days'));
  expect(days.map(({ option }) => [typed(option, '14'), typed(option, '2w')])).toEqual(
    days.map(() => [14, 14]),
  );
  expect(days).toHaveLength(4);
});

test('all flags accept the same notations for a size', async () => {
  const sizeInputs = [...(await inputsOf('size')), ...(await inputsOf('bytes'))];
  expect(sizeInputs.map(({ flag }) => flag).toSorted()).toEqual([
    'kvorum history keep --bytes',
    'kvorum node --value-bytes-max',
    'kvorum queue configure --budget',
    'kvorum quota set --bytes',
    'kvorum sql --memory',
  ]);
  for (const { flag, option } of sizeInputs)
    expect([flag, ...SIZES.map((text) => typed(option, text))]).toEqual([flag, ...SIZES.map(() => SIZE)]);
});

test('the name of a node limit determines whether its value is a count, a size or a duration', async () => {
  const [limit] = (await inputsOf('name=number')).map(({ option }) => option);
  const text = 'connectionsMax=100,recordBytesMax=64k,idleMs=1h30m,memberSilentMs=500';
  expect(limit && typed(limit, text)).toEqual({
    connectionsMax: 100,
    recordBytesMax: SIZE,
    idleMs: TIME_MS,
    memberSilentMs: 500,
  });
});

test.each([...TIMES, ...WEEKS])('the gateway accepts the duration %s', (text) => {
  const timeMs = WEEKS.includes(text) ? 224 * TIME_MS : TIME_MS;
  const settings = settingsOf({
    routes: [{ path: '/a', to: 'a', timeout: text }],
    policies: { b: { timeout: text } },
    services: { a: { timeout: text } },
    https: { hsts: text },
  });
  const table = compileSettings(settings, { revision: 1 });
  expect(table.routes[0]?.timeoutMs).toBe(timeMs);
  expect(table.serviceOf('a').timeoutMs).toBe(timeMs);
  expect(table.https?.hsts).toBe(`max-age=${timeMs / 1_000}`);
});

test.each(SIZES)('the gateway accepts the size %s', (text) => {
  const settings = settingsOf({ routes: [{ path: '/a', to: 'a', maxBody: text }] });
  expect(compileSettings(settings, { revision: 1 }).routes[0]?.bodyBytesMax).toBe(SIZE);
});

test.each(TIMES)("Consul's API accepts the duration %s", (text) => {
  expect(readCheck({ ttl: text }, 'a').work).toEqual({ kind: 'ttl', ttlMs: TIME_MS });
});

/** Parses a configuration as written in a file, where numbers need no quotes. */
function settingsOf(settings: GatewaySettings): GatewaySettings {
  return readSettings(JSON.stringify(settings).replaceAll(/"(\d+)"/g, '$1'), { file: 'gateway.yaml' });
}

/** Returns the duration that a flag parses. The backup interval flag also retains the text. */
function timeOf(option: Parameters<typeof typed>[0], text: string): unknown {
  const value = typed(option, text);
  return typeof value === 'object' && value !== null && 'ms' in value ? value.ms : value;
}
