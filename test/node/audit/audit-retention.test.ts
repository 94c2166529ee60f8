import { readdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DAY_MS } from '../../../src/lib/base/time-units.ts';
import { applyRetention, fileName } from '../../../src/node/audit/audit-files.ts';
import { AUDIT_LIMITS } from '../../../src/node/audit/audit-limits.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test('a jump of the wall clock deletes no audit file that is still within its retention period', async () => {
  const folder = temporaryDirectory();
  const [old, recent, open] = [fileName(1, 1), fileName(2, 2), fileName(3, 3)];
  for (const name of [old, recent, open]) writeFileSync(join(folder, name), '{}\n');
  utimesSync(join(folder, old), 0, 0);
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 2 * AUDIT_LIMITS.auditDays * DAY_MS });
  onTestFinished(() => void vi.useRealTimers());
  await applyRetention(folder, AUDIT_LIMITS);
  expect(readdirSync(folder).toSorted()).toEqual([`${recent}.gz`, open]);
});
