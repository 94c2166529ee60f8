import { expect, test } from 'vitest';
import { run } from '../run-cli.ts';

test.each([
  'logs --last 1',
  'events --last 1',
  'gateway apply gateway.yaml -m why',
  'gateway apply gateway.yaml --message why',
  'gateway apply gateway.yaml --if-revision 7',
  'queue receive mails --max 2',
  'cluster play',
  'cluster sim',
  'quota history',
])('`%s` is bad usage, and runs as nothing else', async (line) => {
  expect(await run(line.split(' '))).toMatchObject({
    status: 2,
    stdout: '',
    stderr: expect.stringMatching(/unknown/),
  });
});
