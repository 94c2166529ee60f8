import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { formatTable } from '../../../cli/output/output.ts';
import { refusingEndpoint, setUp } from '../../client/fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { PROGRAM, run, start } from '../run-cli.ts';

test('a table can have 200,000 rows', () => {
  const rows = Array.from({ length: 200_000 }, (_, at) => [String(at), 'x']);
  const lines = formatTable(['ROW', 'CELL'], rows);
  expect(lines).toHaveLength(200_001);
  expect(lines.slice(0, 2)).toEqual(['ROW     CELL', '0       x']);
});

/** Runs a shell command that prints the help page, which is longer than a disk block. */
function printPage(line: string): { readonly status: number | null; readonly stderr: string } {
  const directory = temporaryDirectory();
  return spawnSync('sh', ['-c', line, process.execPath, PROGRAM], { cwd: directory, encoding: 'utf8' });
}

test.runIf(process.platform === 'linux')('a full disk makes a command fail with an error', () => {
  const { status, stderr } = printPage('"$0" "$1" --help > /dev/full');
  expect(status).toBe(5);
  expect(stderr).toMatch(
    /^error: the output cannot be written: ENOSPC.* \(DISK_FULL\)\nFree some space, .*\n$/,
  );
});

test.runIf(process.platform === 'linux')('--version reports a full disk like any other command', () => {
  const { status, stderr } = printPage('"$0" "$1" --version > /dev/full');
  expect(status).toBe(5);
  expect(stderr).toMatch(/^error: the output cannot be written: .*\nFree some space, .*\n$/);
});

test('a partial write of the output makes a command fail with an error', () => {
  // The shell limits the size of the file, which the first write exceeds.
  const { status, stderr } = printPage('ulimit -f 1; "$0" "$1" --help > page');
  expect(status).toBe(5);
  expect(stderr).toMatch(/^error: the output cannot be written: EFBIG.* \(DISK_FAILED\)\n/);
});

test('a command exits silently if its reader has closed the pipe', () => {
  expect(printPage('"$0" "$1" --help | true')).toMatchObject({ stderr: '' });
});

test.for([
  { line: 'watch -qo json', isJson: true },
  { line: 'run --service a --port 1 --meta bad -qo json -- true', isJson: true },
  { line: 'run --service a --port 1 --meta bad -- true --json', isJson: false },
])('the parsed flags of `$line` choose the format of its usage error', async ({ line, isJson }) => {
  const { status, stderr } = await run(line.split(' '), { endpoints: [await refusingEndpoint()] });
  expect(status).toBe(2);
  expect(stderr).toMatch(isJson ? /^\{"error":\{"code":"BAD_USAGE"/ : /^error: .* \(BAD_USAGE\)\n/);
});

test('with --json, warnings are part of an early error, and otherwise appear before the command waits', async () => {
  const { endpoints } = (await setUp(1)).cluster;
  const flags = ['--json', '--since', '2026-02-01', '--until', '2026-01-31'];
  const warning = '--since is later than --until, so nothing matches';
  const list = ['shop', 'order', 'list'];
  const failed = await run([...list, 'missing', ...flags], { endpoints });
  expect(JSON.parse(failed.stderr)).toMatchObject({ error: { code: 'NOT_FOUND' }, warnings: [warning] });
  expect((await run([...list, ...flags], { endpoints })).stderr).toBe(`warning: ${warning}\n`);
  const waiting = start(['events', '--follow', ...flags], { endpoints });
  await until('the warning', () => waiting.stderr().includes(warning));
});

test('a --no- flag overrides its opposite without a warning, as in `npm start -- --no-shop`', async () => {
  const { endpoints } = (await setUp(1)).cluster;
  const listed = await run(['shop', 'product', 'list', '--active', '--no-active', '--json'], { endpoints });
  expect(listed).toMatchObject({ status: 0, stderr: '' });
});
