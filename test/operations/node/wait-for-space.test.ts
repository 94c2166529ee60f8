import { expect, test } from 'vitest';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { SILENT_LOG } from '../../../src/node/event-log.ts';
import { waitForSpace } from '../../../src/operations/node/wait-for-space.ts';

test('a node whose disk is full reports that once, and starts when there is space', async () => {
  const logged: unknown[] = [];
  const log = { ...SILENT_LOG, error: (event: string, fields: unknown) => logged.push([event, fields]) };
  let attempts = 0;
  const start = (): Promise<string> =>
    ++attempts < 4
      ? Promise.reject(new StoreError('DISK_FULL', 'no space left'))
      : Promise.resolve('started');
  expect(await waitForSpace(log, start, 1)).toBe('started');
  expect(attempts).toBe(4);
  expect(logged).toEqual([
    ['waits for disk space', { code: 'DISK_FULL', message: 'no space left', advice: 'Free some space.' }],
  ]);
});

test('a node does not wait after any other error', async () => {
  const started = waitForSpace(SILENT_LOG, () => Promise.reject(new StoreError('PORT_IN_USE', 'taken')), 1);
  await expect(started).rejects.toMatchObject({ code: 'PORT_IN_USE' });
});
