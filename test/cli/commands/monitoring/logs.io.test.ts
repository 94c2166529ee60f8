import { appendFile, mkdir, rename, rm, truncate, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { lineAsJson, formatLogLine } from '../../../../cli/commands/monitoring/logs/format-log-line.ts';
import { LineFilter, mergeLogs, OpenLogs } from '../../../../cli/commands/monitoring/logs/logs.ts';
import type { SourcedLogLine } from '../../../../src/operations/logs/log-file.ts';
import { jsonLineOf, readLine } from '../../../../src/operations/logs/log-line.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { run } from '../../run-cli.ts';

const START_MS = Date.parse('2026-01-31T12:00:00Z');

function json(second: number, event: string, more: object = {}): string {
  return `${JSON.stringify({ time: new Date(START_MS + second * 1_000).toISOString(), level: 'info', event, ...more })}\n`;
}

async function logsWith(
  files: Readonly<Record<string, string>>,
): Promise<{ directory: string; logs: OpenLogs }> {
  const directory = temporaryDirectory();
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(directory, name)), { recursive: true });
    await writeFile(join(directory, name), text, 'latin1');
  }
  const logs = new OpenLogs([directory]);
  await logs.open();
  onTestFinished(() => logs[Symbol.asyncDispose]());
  return { directory, logs };
}

async function linesOf(logs: OpenLogs): Promise<SourcedLogLine[]> {
  const lines: SourcedLogLine[] = [];
  for await (const line of mergeLogs(logs.files)) lines.push(line);
  return lines;
}

function messages(lines: readonly SourcedLogLine[]): readonly string[] {
  return lines.map(({ program, message }) => `${program}: ${message}`);
}

test('lines of all logs are merged by timestamp, and lines without one follow the preceding line', async () => {
  const { logs } = await logsWith({
    'n1/node.log': json(1, 'one') + json(4, 'four'),
    'n1/data/000003.log': 'a file of the database',
    'n2/node.log.1': json(0, 'zero'),
    'n2/node.log': `${json(2, 'two')}Error: broken\n    at main (app.js:1)\n\x01\xff\x1b[2J\n${json(5, 'five')}`,
    // A killed process has written only a partial line.
    'shop-1/shop.log': `{"time":"2026-01-31T12:0${json(3, 'three')}{"time":"2026`,
  });
  const lines = await linesOf(logs);
  expect(messages(lines).map((line) => line.replaceAll(/[^ -~]/g, '?'))).toEqual([
    'n2: zero',
    'n1: one',
    'n2: two',
    'n2: Error: broken',
    'n2:     at main (app.js:1)',
    'n2: ???[2J',
    'shop-1: three',
    'n1: four',
    'n2: five',
  ]);
  expect(logs.files.flatMap((file) => file.end()).map(({ message }) => message)).toEqual(['{"time":"2026']);
  const rubbish = formatLogLine(lines[5] as SourcedLogLine, { hasColours: false, width: 2 });
  expect(rubbish).toContain('\\u0001');
  expect(rubbish).not.toContain('\u001B');
  const warnings = new LineFilter(undefined, 'warn');
  expect(messages(lines.filter((line) => warnings.matches(line)))).toEqual([
    'n2: Error: broken',
    'n2:     at main (app.js:1)',
  ]);
  const nodes = new LineFilter('2', 'debug');
  expect(lines.filter((line) => nodes.matches(line)).length).toBe(6);
});

test('lines in a long log are found without reading it from the beginning', async () => {
  const text = Array.from({ length: 20_000 }, (_, second) =>
    json(second, `event ${second}`, { more: 'x'.repeat(50) }),
  );
  const { logs } = await logsWith({ 'n1/node.log': text.join('') });
  const [log] = logs.files;
  await log?.seekTime(START_MS + 15_000_000);
  const since = await linesOf(logs);
  expect(since[0]?.atMs).toBeLessThanOrEqual(START_MS + 15_000_000);
  expect(since.length).toBeGreaterThanOrEqual(5_000);
  expect(since.length).toBeLessThan(7_000);
  await log?.seekLast(3);
  expect(messages(await linesOf(logs))).toEqual(['n1: event 19997', 'n1: event 19998', 'n1: event 19999']);
});

test('a log is still followed after it grows, is truncated, or is replaced by a new file', async () => {
  const { directory, logs } = await logsWith({ 'a/a.log': json(1, 'one') });
  const path = join(directory, 'a/a.log');
  expect(messages(await linesOf(logs))).toEqual(['a: one']);
  await appendFile(path, json(2, 'two').slice(0, 20));
  await logs.follow();
  expect(await linesOf(logs)).toEqual([]);
  await appendFile(path, json(2, 'two').slice(20));
  expect(messages(await linesOf(logs))).toEqual(['a: two']);
  await appendFile(path, json(3, 'three'));
  await rename(path, `${path}.1`);
  await writeFile(path, json(4, 'four'));
  await logs.follow();
  expect(messages(await linesOf(logs))).toEqual(['a: three']);
  await logs.follow();
  expect(messages(await linesOf(logs))).toEqual(['a: four']);
  await truncate(path);
  await logs.follow();
  await appendFile(path, json(5, 'five'));
  await mkdir(join(directory, 'b'));
  await writeFile(join(directory, 'b/b.log'), json(6, 'six'));
  await logs.follow();
  expect(messages(await linesOf(logs))).toEqual(['a: five', 'b: six']);
});

test('no line is lost or repeated when logs are rotated, even twice between two reads', async () => {
  const { directory, logs } = await logsWith({
    'a.log-20260131': json(0, 'zero'),
    'a.log.1': json(1, 'one'),
    'a.log': json(2, 'two'),
  });
  const path = join(directory, 'a.log');
  const begin = async (text: string): Promise<void> => {
    for (const [from, to] of [
      ['.2', '.3'],
      ['.1', '.2'],
      ['', '.1'],
    ] as const)
      await rename(path + from, path + to).catch(() => undefined);
    await writeFile(path, text);
  };
  const read = async (): Promise<readonly string[]> => {
    const found: SourcedLogLine[] = [];
    for (let looks = 0; looks < 5; looks++) {
      found.push(...(await linesOf(logs)));
      await logs.follow();
    }
    return found.map(({ message }) => message);
  };
  expect(await read()).toEqual(['zero', 'one', 'two']);
  await appendFile(path, 'panic: killed');
  await begin(json(3, 'three'));
  await begin(json(4, 'four'));
  expect(await read()).toEqual(['panic: killed', 'three', 'four']);
  // Only one rotated log is retained.
  await begin(json(5, 'five'));
  await begin(json(6, 'six'));
  for (const gone of ['.2', '.3']) await rm(path + gone);
  expect(await read()).toEqual(['five', 'six']);
});

test('zero bytes at the start of a truncated log are ignored', async () => {
  const { logs } = await logsWith({ 'a.log': `${'\0'.repeat(200_000)}${json(1, 'one')}${json(2, 'two')}` });
  const [log] = logs.files;
  for (const seek of [() => log?.seekLast(100), () => log?.seekTime(START_MS)]) {
    await seek();
    expect(messages(await linesOf(logs))).toEqual(['a: one', 'a: two']);
  }
});

test.each([
  ['{"level":50,"time":1769860800000,"msg":"pino"}', 'error', 'pino'],
  ['{"level":"warning","timestamp":"2026-01-31T12:00:00Z","message":"winston"}', 'warn', 'winston'],
  ['{"ts":1769860800.0,"level":"INFO","msg":"zap"}', 'info', 'zap'],
  ['{"ts":"1769860800.5","msg":"text"}', undefined, 'text', 500],
  ['{"ts":1769860800000000,"msg":"millionths"}', undefined, 'millionths'],
  ['{"time":1769860800000000000,"msg":"billionths"}', undefined, 'billionths'],
  ['[2026-01-31T12:00:00Z] plain', undefined, '[2026-01-31T12:00:00Z] plain'],
  ['2026-01-31 12:00:00,000 +0000 WARNING python', 'warn', '2026-01-31 12:00:00,000 +0000 WARNING python'],
])('the line %s of another logger can be parsed', (text, level, message, laterMs = 0) => {
  expect(readLine(text)).toMatchObject({ timeMs: START_MS + laterMs, level, message });
  expect(JSON.parse(jsonLineOf(text, {}))).toMatchObject({ time: expect.stringMatching(/^\d{4}-/) });
});

test('an invalid timestamp in a log line is ignored', () => {
  for (const time of [1e300, -1e300, '1e999', {}, null]) {
    const line = JSON.stringify({ time, msg: 'odd' });
    expect(readLine(line)).toMatchObject({ timeMs: undefined, message: 'odd' });
    expect(JSON.parse(jsonLineOf(line, {}))).toMatchObject({ msg: 'odd' });
  }
});

test('plain text from a server becomes a JSON line with a timestamp', () => {
  const own = { service: 'kvorum-shop' };
  expect(JSON.parse(jsonLineOf('error: port 80 is taken (PORT_IN_USE)', own))).toEqual({
    time: expect.stringMatching(/^\d{4}-/),
    level: 'error',
    message: 'port 80 is taken',
    code: 'PORT_IN_USE',
    ...own,
  });
  expect(JSON.parse(jsonLineOf('{"url":"http://a"}', own))).toMatchObject({ url: 'http://a', ...own });
  expect(JSON.parse(jsonLineOf('request r1 failed: TypeError: x\n    at a.js:1', own))).toMatchObject({
    level: 'error',
    requestId: 'r1',
  });
  const complete = json(1, 'one', { service: 'mine' });
  expect(JSON.parse(jsonLineOf(complete.trim(), own))).toEqual(JSON.parse(complete));
});

test('each line in the common format has its time, level and process name', () => {
  const line = { ...readLine('plain'), program: 'a', atMs: START_MS };
  expect(JSON.parse(lineAsJson(line))).toEqual({
    time: '2026-01-31T12:00:00.000Z',
    level: 'info',
    program: 'a',
    message: 'plain',
  });
});

test('the command shows the last lines of a time range', async () => {
  const { directory } = await logsWith({
    'a.log': [1, 2, 3, 4].map((at) => json(at, `line ${at}`)).join(''),
  });
  const lines = async (...flags: string[]): Promise<readonly string[]> => {
    const { stdout } = await run(['logs', '--dir', directory, '--json', ...flags], { cwd: directory });
    return stdout.match(/line \d/g) ?? [];
  };
  const until = '2026-01-31T12:00:03Z';
  expect(await lines('--until', until, '--limit', '2')).toEqual(['line 2', 'line 3']);
  expect(await lines('--since', until)).toEqual(['line 3', 'line 4']);
  expect(await lines('--limit', '1')).toEqual(['line 4']);
});
