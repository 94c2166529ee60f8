import { Command } from 'commander';
import { expect, test } from 'vitest';
import { addGetCommand } from '../../../cli/commands/keys/get.ts';
import { parsePause, parseTime } from '../../../cli/input/parsers.ts';
import { EXIT_STATUS } from '../../../cli/output/exit-status.ts';
import { formatTable, shorten, toJsonBytes, toLine, toWord } from '../../../cli/output/output.ts';
import { ERROR_FACTS } from '../../../src/lib/base/errors.ts';
import { setUp } from '../../client/fixture.ts';
import { run } from '../run-cli.ts';

test.each([
  [['gte', 'a'], /unknown command 'gte'.*\(BAD_USAGE\)\n\(Did you mean get\?\)\nAdd --help/],
  [['get', 'a', '--jsn'], /unknown option '--jsn'.*\(BAD_USAGE\)\n\(Did you mean --json\?\)\nAdd --help/],
  [['put', 'a'], /missing required argument 'value'/],
  [['put', 'a', 'b', 'c'], /too many arguments/],
  [
    ['get', 'a', '--timeout', 'soon'],
    /'soon' is invalid\. It must be a duration such as `500ms`, `90s`, `1h30m` or `2w`/,
  ],
  [['get', 'a', '--endpoints', 'nowhere'], /an endpoint must be host:port, not "nowhere" \(CONFIG_INVALID\)/],
  [['get'], /give either a key or --prefix/],
  [['watch', 'a', '--prefix', 'b'], /give either a key or --prefix/],
  [['put', 'a', '@/does/not/exist'], /no such file.*\(ENOENT\)/],
  [['get', ''], /a key must have 1 to 65536 bytes, not 0 \(KEY_INVALID\)/],
  [['service', 'register', 'api', 'nowhere'], /an address must be host:port/],
  [['shop', 'order', 'pay', 'x'], /an id must be a whole number/],
  [['shop', 'order', 'payy', '1'], /Did you mean pay\?/],
  // Neither command may do more than requested: only the word `all` silences all alerts, and a dry run must not make a
  // node a voter.
  [['alert', 'silence'], /missing required argument 'alert'/],
  [
    ['node', '--join', 'h:1', '--dir', '/does/not/exist', '--report-only'],
    /--report-only applies only to spares: add --spare/,
  ],
])('%j is rejected as bad usage', async (args, message) => {
  const { status, stdout, stderr } = await run(args);
  expect(stderr.replaceAll('\n', '\n')).toMatch(message);
  expect(status).toBe(2);
  expect(stdout).toBe('');
});

test.each([[[]], [['--json']]])(
  'too many arguments are counted but not printed, since one may be a password: %j',
  async (flags) => {
    const { status, stdout, stderr } = await run(['login', 'ann', 'secret.\nsecret', ...flags]);
    expect(stdout + stderr).toContain('Expected 1 argument but got 2.');
    expect(stdout + stderr).not.toContain('secret');
    expect(status).toBe(2);
  },
);

test('an invalid setting is reported with its flag or variable', async () => {
  const variable = await run(['get', 'a'], { env: { KVORUM_ENDPOINTS: '"nowhere"\r' } });
  expect(variable.stderr).toMatch(/KVORUM_ENDPOINTS: an endpoint must be host:port, not "nowhere"/);
  const node = [
    'node',
    '--dir',
    '/does/not/exist',
    '--members',
    '1=h:1',
    '--id',
    '1',
    '--heartbeat-ms',
    '50',
  ];
  const env = { KVORUM_CLUSTER_ID: 'a', KVORUM_ELECTION_MS: "'100'" };
  const timing = await run(node, { env });
  expect(timing.stderr).toContain('KVORUM_ELECTION_MS must be more than twice --heartbeat-ms');
});

test('bad usage is also reported as JSON', async () => {
  const { status, stderr } = await run(['get', 'a', '--jsn', '--json']);
  expect(status).toBe(2);
  expect(JSON.parse(stderr)).toMatchObject({ error: { code: 'BAD_USAGE', outcome: 'not-applied' } });
});

test('without a command, kvorum prints its help and gives status 2', async () => {
  const { status, stderr } = await run([]);
  expect(status).toBe(2);
  expect(stderr).toContain('Usage: kvorum');
});

test('--version and --help print to standard output', async () => {
  expect(await run(['--version'])).toMatchObject({ status: 0, stderr: '' });
  const { status, stdout } = await run(['put', '--help']);
  expect(status).toBe(0);
  for (const part of [
    'Usage: kvorum put',
    'Examples:',
    'KVORUM_ENDPOINTS',
    'KVORUM_TIMEOUT',
    'Exit status: 0 done',
  ]) {
    expect(stdout).toContain(part);
  }
});

test('every error code has an exit status', () => {
  expect(Object.keys(EXIT_STATUS).toSorted()).toEqual(Object.keys(ERROR_FACTS).toSorted());
  expect(EXIT_STATUS).toMatchObject({
    UNREACHABLE: 3,
    TIMEOUT: 4,
    SESSION_EXPIRED: 4,
    DENIED: 5,
    REVISION_COMPACTED: 6,
    ABORTED: 130,
  });
});

test('a duration without a unit is in seconds', () => {
  expect(['500ms', '5s', '1.5s', '2m', '1h', '2d', '3'].map(parseTime)).toEqual([
    500, 5_000, 1_500, 120_000, 3_600_000, 172_800_000, 3_000,
  ]);
  for (const text of ['', '0', '-1s', '5 x', '1h30'])
    expect(() => parseTime(text)).toThrow('a duration such as');
  expect(['0', '0s', '2s'].map(parsePause)).toEqual([0, 0, 2_000]);
});

test('columns are aligned even if some characters are two columns wide', () => {
  expect(
    formatTable(
      ['A', 'LONG'],
      [
        ['🦊🦊', 'x'],
        ['b', 'y'],
      ],
    ),
  ).toEqual(['A     LONG', '🦊🦊  x', 'b     y']);
});

test('keys and values never break the line on which they are printed', () => {
  expect(toLine(bytes('plain ü'))).toBe('plain ü');
  expect(toLine(bytes('a\tb\u0085'))).toBe('"a\\tb\u0085"');
  expect(toLine(Uint8Array.from([255]))).toBe('base64:/w==');
  expect(toWord(bytes('two words'))).toBe('"two words"');
  expect(toJsonBytes(bytes('ü'))).toBe('ü');
  expect(shorten('abcdef', 4)).toBe('abc…');
});

test('kvorum get accepts its documented flags', () => {
  const program = new Command();
  addGetCommand(program);
  const flags = program.commands[0]?.options.map((option) => option.long);
  expect(flags).toEqual(
    expect.arrayContaining([
      '--endpoints',
      '--timeout',
      '--json',
      '--prefix',
      '--consistency',
      '--max-stale',
      '--from',
    ]),
  );
});

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

test('an empty environment variable counts as missing', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const env = { KVORUM_TIMEOUT: '' };
  expect(await run(['put', 'a', '1'], { endpoints, env })).toMatchObject({ status: 0 });
  expect(await run(['put', 'a', '1'], { endpoints, env: { KVORUM_TIMEOUT: 'x' } })).toMatchObject({
    status: 2,
  });
});

test.each([
  [['help', 'queue', 'send'], 'Usage: kvorum queue send'],
  [['service', 'run', '--help'], 'Usage: kvorum service run'],
  [['run', '--help'], 'Usage: kvorum run'],
  [['auth', 'user', 'add', '--help'], 'Usage: kvorum auth user add'],
  [['help'], 'Security and quotas:'],
])('kvorum %s shows the help page of that command', async (words, page) => {
  expect(await run(words)).toMatchObject({ status: 0, stdout: expect.stringContaining(page) });
});

test('help for an unknown command suggests the closest command', async () => {
  const { status, stderr } = await run(['help', 'servce']);
  expect([status, stderr]).toEqual([2, expect.stringContaining('Did you mean service?')]);
});

test('a flag is never consumed as the value of the preceding flag', async () => {
  const { status, stderr } = await run(['delete', '--prefix', '--endpoints=127.0.0.1:1', '--yes']);
  expect([status, stderr]).toEqual([2, expect.stringContaining("'--prefix <prefix>' has no value")]);
});

test('put without a value says how to read it from standard input', async () => {
  expect(await run(['put', 'k'], { input: 'x' })).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('put KEY -'),
  });
});
