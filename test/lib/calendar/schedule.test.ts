import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { makeSchedule, readSchedule, type Schedule } from '../../../src/lib/calendar/schedule.ts';

const of = (cron: string, timeZone?: string): Schedule => makeSchedule({ cron, timeZone });

/** Returns the times of a schedule between two timestamps, as ISO 8601 strings. */
function between(schedule: Schedule, from: string, to: string): readonly string[] {
  const times: string[] = [];
  for (let timeMs = Date.parse(from) - 1; (timeMs = schedule.next(timeMs)) < Date.parse(to);)
    times.push(new Date(timeMs).toISOString().slice(0, 16));
  return times;
}

test.each([
  ['30 6 * * mon-fri', '2026-12-24T12:00Z', ['2026-12-25T06:30', '2026-12-28T06:30']],
  ['30 6 * * MON-FRI', '2026-12-24T12:00Z', ['2026-12-25T06:30', '2026-12-28T06:30']],
  ['  */20  5  * * *', '2026-12-24T05:20Z', ['2026-12-24T05:40', '2026-12-25T05:00']],
  ['0 0 1,15 JAN *', '2026-12-24T00:00Z', ['2027-01-01T00:00', '2027-01-15T00:00']],
  ['0 0 13 * friday', '2026-12-24T12:00Z', ['2026-12-25T00:00', '2027-01-01T00:00']],
  ['0 0 * * fri-mon', '2026-12-24T12:00Z', ['2026-12-25T00:00', '2026-12-26T00:00']],
  ['0 0 * * fri-tue/2', '2026-12-25T12:00Z', ['2026-12-27T00:00', '2026-12-29T00:00']],
  ['0 12 * * 7', '2026-12-24T12:00Z', ['2026-12-27T12:00', '2027-01-03T12:00']],
  ['0 0 29 2 *', '2026-12-24T12:00Z', ['2028-02-29T00:00', '2032-02-29T00:00']],
  ['@daily', '2026-12-24T12:00Z', ['2026-12-25T00:00', '2026-12-26T00:00']],
  ['5/25 * * * *', '2026-12-24T12:00Z', ['2026-12-24T12:05', '2026-12-24T12:30']],
])('%s gives the expected times after %s', (cron, from, expected) => {
  const schedule = readSchedule(of(cron).text);
  const first = schedule.next(Date.parse(from));
  const times = [first, schedule.next(first)].map((timeMs) => new Date(timeMs).toISOString().slice(0, 16));
  expect(times).toEqual(expected);
  expect(schedule.last(first)).toBe(first);
});

test.each([
  ['0 0 30 2 *', /never occurs/],
  ['0 0 6 * * *', /6 fields.*Seconds/],
  ['0 6 * *', /4 fields/],
  ['60 * * * *', /minute "60"/],
  ['* * * foo *', /month "foo"/],
  ['* * * * l', /day of the week "l"/],
  ['*/0 * * * *', /step/],
  ['1,,2 * * * *', /minute ""/],
  ['', /1 field/],
])('the cron expression %j is rejected with a reason', (cron, reason) => {
  expect(() => of(cron)).toThrow(reason);
});

test('an unknown time zone and conflicting options are rejected', () => {
  expect(() => of('0 0 * * *', 'Europe/Berln')).toThrow(/no time zone "Europe\/Berln"/);
  expect(() => makeSchedule({ cron: '0 0 * * *', everyMs: 5 })).toThrow(/mutually exclusive/);
  for (const everyMs of [0, 0.5, Number.NaN, -1])
    expect(() => makeSchedule({ everyMs })).toThrow(/positive integer/);
  expect(() => makeSchedule({ everyMs: 5, timeZone: 'UTC' })).toThrow(/requires/);
});

test('a time of day occurs once a day across daylight saving changes', () => {
  const night = of('30 2 * * *', 'Europe/Berlin');
  expect(between(night, '2026-03-28T12:00Z', '2026-03-30T12:00Z')).toEqual([
    '2026-03-29T01:30', // 3:30, since 2:30 is skipped
    '2026-03-30T00:30',
  ]);
  expect(between(night, '2026-10-24T12:00Z', '2026-10-26T12:00Z')).toEqual([
    '2026-10-25T00:30',
    '2026-10-26T01:30',
  ]);
  expect(between(of('30 2,14 * * *', 'Europe/Berlin'), '2026-03-29T00:00Z', '2026-03-30T00:00Z')).toEqual([
    '2026-03-29T01:30',
    '2026-03-29T12:30',
  ]);
});

test('with a wildcard hour, every real hour counts, even where clocks shift by half an hour', () => {
  const berlin = between(of('0 * * * *', 'Europe/Berlin'), '2026-10-24T22:00Z', '2026-10-25T03:00Z');
  expect(berlin.map((time) => time.slice(11))).toEqual(['22:00', '23:00', '00:00', '01:00', '02:00']);
  // Clocks of Lord Howe Island go from 2:00 back to 1:30, and so show 2:00 twice.
  const island = between(of('0 * * * *', 'Australia/Lord_Howe'), '2026-04-04T13:30Z', '2026-04-04T17:00Z');
  expect(island.map((time) => time.slice(11))).toEqual(['14:00', '15:30', '16:30']);
});

test('the last and the next time enclose every timestamp, in all time zones', async () => {
  const zone = fc.constantFrom(
    'UTC',
    'Europe/Berlin',
    'Australia/Lord_Howe',
    'America/Sao_Paulo',
    'Asia/Beirut',
  );
  const cron = fc.constantFrom('30 2 * * *', '0 * * * *', '0 0 * * *', '*/7 22-2 * * sun', '59 23 31 * *');
  const moment = fc.integer({ min: Date.parse('2000-01-01'), max: Date.parse('2040-01-01') });
  await fc.assert(
    fc.property(cron, zone, moment, (text, timeZone, nowMs) => {
      const schedule = of(text, timeZone);
      const [last, next] = [schedule.last(nowMs), schedule.next(nowMs)];
      expect(last).toBeLessThanOrEqual(nowMs);
      expect(next).toBeGreaterThan(nowMs);
      expect(schedule.next(last)).toBe(next);
      expect(schedule.last(next - 1)).toBe(last);
    }),
  );
});

test('intervals are aligned to the Unix epoch, so that a restart changes nothing', () => {
  const schedule = makeSchedule({ everyMs: 60_000 });
  expect([schedule.last(90_000), schedule.next(90_000), schedule.next(60_000)]).toEqual([
    60_000, 120_000, 120_000,
  ]);
  expect(readSchedule(schedule.text).next(1)).toBe(60_000);
});

test.each([
  ['0 0 L * *', ['01-31', '02-29', '03-31']],
  ['0 0 15,L 2 *', ['02-15', '02-29']],
  ['0 0 * * thuL', ['01-27', '02-24', '03-30']],
  ['0 0 * * 7L', ['01-30', '02-27', '03-26']],
  ['0 0 * * monday#1', ['01-03', '02-07', '03-06']],
  ['0 0 * February tues#5,6#1', ['02-05', '02-29']],
])('%s selects days by their position in the month', (cron, days) => {
  const schedule = readSchedule(makeSchedule({ cron }).text);
  const times = between(schedule, '2028-01-01T00:01Z', '2028-03-31T12:00Z');
  expect(times.map((time) => time.slice(5, 10))).toEqual(days);
});

test.each(['* * monthly', '* marathon *', '* * sunset', '* * L', '* * mon#6', '* * mon-friL', 'L-2 * *'])(
  'the days %s are rejected',
  (days) => expect(() => makeSchedule({ cron: `0 0 ${days}` })).toThrow('is invalid'),
);

test('many schedules in one time zone share its slow conversions', () => {
  const format = vi.spyOn(Intl.DateTimeFormat.prototype, 'formatToParts');
  onTestFinished(() => format.mockRestore());
  for (let minute = 0; minute < 60; minute++)
    of(`${minute} 6-22 * * *`, 'Europe/Oslo').next(Date.UTC(2031, 5, 1));
  expect(format.mock.calls.length).toBeLessThan(200);
});

test.each(['*', '*/1', '0-23'])('the hours %s leave no gap when daylight saving time ends', (hours) => {
  const schedule = of(`*/10 ${hours} * * *`, 'Europe/Berlin');
  expect(between(schedule, '2027-10-30T12:00Z', '2027-10-31T12:00Z')).toHaveLength(24 * 6);
});
