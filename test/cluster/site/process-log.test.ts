import { readdir, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ProcessLog } from '../../../cluster/site/process-log.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

test('logs are persisted as JSON lines, without successful requests', async () => {
  const path = join(temporaryDirectory(), 'logs', 'a.log');
  const log = new ProcessLog(path, 'a');
  const output = log.input();
  output('plain ');
  output('text\n{"time":"2026-01-31T12:00:00Z","level":"info","event":"x"}\n');
  output('{"time":"2026-01-31T12:00:00Z","level":"info","event":"request","id":"1"}\r\nhalf');
  output();
  await log.close();
  const lines = (await readFile(path, 'utf8'))
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as object);
  expect(lines).toEqual([
    { time: expect.any(String), level: 'info', message: 'plain text', program: 'a' },
    { program: 'a', time: '2026-01-31T12:00:00Z', level: 'info', event: 'x' },
    { time: expect.any(String), level: 'info', message: 'half', program: 'a' },
  ]);
});

test('a log continues in a new file after an operator has deleted or renamed it', async () => {
  const path = join(temporaryDirectory(), 'a.log');
  const log = new ProcessLog(path, 'a');
  const output = log.input();
  const next = async (text: string): Promise<string> => {
    output(`${text}\n`);
    return await until(text, () =>
      readFile(path, 'utf8').then(
        (lines) => (lines.includes(text) ? lines : undefined),
        () => undefined,
      ),
    );
  };
  await next('first');
  await rm(path);
  expect(await next('second')).not.toContain('first');
  await rename(path, `${path}-20260131`);
  expect(await next('third')).not.toContain('second');
  expect(await readFile(`${path}-20260131`, 'utf8')).toContain('second');
  await log.close();
});

test('a long log is rotated, and an unusable log directory does not stop the process', async () => {
  const directory = temporaryDirectory();
  const path = join(directory, 'a.log');
  await writeFile(path, 'old\n');
  await truncate(path, 17 * 1_024 * 1_024);
  const log = new ProcessLog(path, 'a');
  log.input()('new\n');
  await log.close();
  expect(await readdir(directory)).toEqual(['a.log', 'a.log.1']);
  expect(await readFile(path, 'utf8')).toContain('"new"');
  const nowhere = new ProcessLog(join(path, 'b.log'), 'b');
  nowhere.input()('lost\n');
  await nowhere.close();
});
