import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../../src/client/client.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { store } from '../../../sql/documents.ts';
import { until } from '../../../support/until.ts';
import { runAtTerminal, TERMINAL } from '../../at-terminal.ts';
import { PROGRAM, run } from '../../run-cli.ts';

test('sql prints tables, JSON and CSV, reads scripts, and refuses with a code', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  await using client = connect(endpoints);
  await store(client, 'notes', [
    { id: 1, text: '=1+1', total: -5, at: new Date(0), mixed: 1 },
    { id: 20, text: 'a,"b"\n\u001b[2J', total: 1_000.5, tags: ['x'], mixed: 'a' },
  ]);
  const kvorum = (args: readonly string[], input?: string) =>
    run(['sql', ...args], { endpoints, ...(input !== undefined && { input }) });
  const select = 'SELECT id, text, total, "at", tags FROM notes ORDER BY id';
  const table = await kvorum([select]);
  expect(table.stdout.split('\n')).toEqual([
    'id  text                  total   at                        tags',
    ' 1  =1+1                      -5  1970-01-01T00:00:00.000Z  NULL',
    '20  a,"b"\\u000a\\u001b[2J  1000.5  NULL                      ["x"]',
    '',
  ]);
  expect(table.stderr).toMatch(
    /^Values of several kinds are in notes\.mixed\..*\n2 rows at revision \d+\n$/m,
  );
  expect((await kvorum([select, '--csv'])).stdout).toBe(
    '\xef\xbb\xbfid,text,total,at,tags\r\n1,"=""=1+1""",-5,1970-01-01T00:00:00.000Z,\r\n20,"a,""b""\n\u001b[2J",1000.5,,"[""x""]"\r\n',
  );
  const script = await kvorum(
    ['--json'],
    '\ufeff-- two reports\r\nSELECT min("at") AS first FROM notes;\r\nSELECT \';\' AS sign',
  );
  const [first, second] = script.stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(first).toMatchObject({
    columns: ['first'],
    rows: [{ first: { $date: '1970-01-01T00:00:00.000Z' } }],
    mixedFields: ['notes.mixed'],
  });
  expect(second).toMatchObject({ rows: [{ sign: ';' }], revision: first.revision });
  for (const [args, status, message] of [
    [['FROM missing'], 1, /no collection "missing"/],
    [['SELECT txt FROM notes'], 2, /"txt" not found.*Candidate bindings.*text/],
    [['SELECT 1; DELETE FROM notes'], 2, /only a query is allowed/],
    [['FROM notes', '--max-rows', '1'], 2, /more than 1 rows[^]*--max-rows/],
    [['SELECT list(range) FROM range(1e8::BIGINT)', '--memory', '32MiB'], 5, /limit of 32 MiB[^]*--memory/],
    [['SELECT 1; SELECT 2', '--csv'], 2, /one result/],
    [[' ; '], 2, /no statement/],
  ] as const)
    expect(await kvorum(args)).toEqual({ status, stdout: '', stderr: expect.stringMatching(message) });
  const exported = await run(['collection', 'export', 'notes', '--snapshot'], { endpoints });
  expect(exported).toEqual(await run(['collection', 'export', 'notes'], { endpoints }));
  expect(exported.stdout.split('\n')).toHaveLength(3);
});

test('in a terminal, a request for help does not become part of the next statement', async () => {
  const { stdout, stderr } = await runAtTerminal(['sql'], 'help\n.tables\n\\d\nSELECT 1 AS one;\n');
  expect(stdout).toBe('one\n  1\n');
  expect(stderr.match(/End a statement with a semicolon/g)).toHaveLength(4);
});

test('in a terminal, a statement that was not ended is reported, and a result starts on a cleared line', async () => {
  const { stdout, stderr } = await runAtTerminal(['sql'], 'SELECT\n1 AS one;\nSELECT 2\n');
  expect(stdout).toBe('one\n  1\n');
  expect(stderr).toContain('\r\u001b[K1 row\n');
  expect(stderr).toContain('The last statement was not run');
});

test('in a terminal, SIGINT ends a statement after the input has ended', async () => {
  const child = spawn(process.execPath, ['--import', TERMINAL, PROGRAM, 'sql']);
  onTestFinished(() => void child.kill('SIGKILL'));
  let stderr = '';
  child.stderr.on('data', (data) => (stderr += data));
  child.stdin.end('SELECT 1; SELECT sum(range) FROM range(1e15::BIGINT);\n');
  await once(child.stdout, 'data');
  child.kill('SIGINT');
  expect(await once(child, 'close')).toEqual([130, null]);
  expect(stderr).not.toContain('error');
});

test('in a terminal, .refresh catches up, also after a collection was dropped', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  await using client = connect(endpoints);
  for (const name of ['a', 'b']) await store(client, name, [{ id: 1 }]);
  const child = spawn(process.execPath, [
    '--import',
    TERMINAL,
    PROGRAM,
    'sql',
    '--endpoints',
    endpoints.join(),
  ]);
  onTestFinished(() => void child.kill('SIGKILL'));
  let stdout = '';
  child.stdout.on('data', (data) => (stdout += data));
  const count = (before: string, from: string): Promise<string> => {
    stdout = '';
    child.stdin.write(`${before}\nSELECT 'n=' || count(*) AS n FROM ${from};\n`);
    return until('the result', () => /n=(\d)/.exec(stdout)?.[1]);
  };
  expect(await count('', 'a, b')).toBe('1');
  await store(client, 'a', [{ id: 2 }]);
  expect([await count('', 'a'), await count('.refresh', 'a')]).toEqual(['1', '2']);
  await client.collections.drop('b');
  expect(await count('.refresh', 'a')).toBe('2');
});
