import { expect, test } from 'vitest';
import { run } from '../run-cli.ts';

test.each([
  'gateway apply gateway.yaml -m why',
  'gateway apply gateway.yaml --message why',
  'gateway apply gateway.yaml --if-revision 7',
  'cluster play',
  'cluster sim',
])('`%s` is bad usage, and runs as nothing else', async (line) => {
  expect(await run(line.split(' '))).toMatchObject({
    status: 2,
    stdout: '',
    stderr: expect.stringMatching(/unknown/),
  });
});

test.each([
  ['logs --last 1', '--limit'],
  ['events --last 1', '--limit'],
  ['queue receive mails --max 2', '--limit'],
  ['quota history', 'kvorum history'],
  ['node --dry-run', '--report-only'],
  ['run --dry-run', '--report-only'],
])('`%s` is bad usage, and names its replacement', async (line, replacement) => {
  expect(await run(line.split(' '))).toMatchObject({
    status: 2,
    stdout: '',
    stderr: expect.stringContaining(replacement),
  });
});
