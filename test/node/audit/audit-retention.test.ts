import { mkdirSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DAY_MS } from '../../../src/lib/base/time-units.ts';
import { applyRetention, fileName, listFiles, openFile } from '../../../src/node/audit/audit-files.ts';
import { AUDIT_LIMITS } from '../../../src/node/audit/audit-limits.ts';
import { AuditTrail } from '../../../src/node/audit/audit-trail.ts';
import { SILENT_LOG } from '../../../src/node/event-log.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test('a jump of the wall clock deletes no audit file that is still within its retention period', async () => {
  const directory = temporaryDirectory();
  const [old, recent, open] = [fileName(1, 1), fileName(2, 2), fileName(3, 3)];
  for (const name of [old, recent, open]) writeFileSync(join(directory, name), '{}\n');
  utimesSync(join(directory, old), 0, 0);
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 2 * AUDIT_LIMITS.auditDays * DAY_MS });
  onTestFinished(() => void vi.useRealTimers());
  await applyRetention(directory, AUDIT_LIMITS, Infinity);
  expect(readdirSync(directory).toSorted()).toEqual([`${recent}.gz`, open]);
});

test.each([[[]], [[2]]])(
  'a quiet node deletes its only file after auditDays, and then records %j',
  async (later: number[]) => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const directory = temporaryDirectory();
    const trail = new AuditTrail(directory, AUDIT_LIMITS, SILENT_LOG);
    // Lets the retention at the start finish.
    await setImmediate();
    const note = (index: number): void => {
      const by = { user: 'ann', address: '127.0.0.1' };
      trail.onChange({
        by,
        index,
        revision: index,
        wallMs: 0,
        machine: 'kv',
        kind: 'put',
        record: undefined,
      });
      trail.flush();
    };
    note(1);
    utimesSync(join(directory, 'audit', fileName(1, 1)), 0, 0);
    vi.advanceTimersByTime(DAY_MS);
    later.forEach(note);
    await trail.close();
    expect(readdirSync(join(directory, 'audit'))).toEqual(later.map((index) => fileName(index, index)));
  },
);

test.each([
  [DAY_MS - 1, [2, 3]],
  [DAY_MS, [3]],
])('%i ms after a start with a much later date, the files %j are left', async (uptimeMs, left) => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const directory = temporaryDirectory();
  const auditDirectory = join(directory, 'audit');
  mkdirSync(auditDirectory);
  for (const index of [1, 2]) {
    const path = join(auditDirectory, fileName(index, index));
    writeFileSync(path, '{}\n');
    utimesSync(path, 0, new Date(index * 2 * AUDIT_LIMITS.auditDays * DAY_MS));
  }
  // The first line fills a file, which has the new date and starts another pass.
  const trail = new AuditTrail(directory, { ...AUDIT_LIMITS, auditFileBytes: 1 }, SILENT_LOG);
  const by = { user: 'ann', address: '127.0.0.1' };
  trail.record({ by, index: 3, revision: 3, wallMs: 0, machine: 'kv', kind: 'put', record: undefined });
  trail.flush();
  vi.advanceTimersByTime(uptimeMs);
  await trail.close();
  expect(listFiles(auditDirectory).map(({ revision }) => revision)).toEqual(left);
});

test('a listed file can be read although it is compressed just before or after it is opened', async () => {
  const directory = temporaryDirectory();
  const path = join(directory, fileName(1, 1));
  writeFileSync(path, '{}\n');
  const [file] = listFiles(directory);
  const early = openFile(file!);
  writeFileSync(`${path}.gz`, gzipSync('{}\n'));
  rmSync(path);
  expect(await Promise.all([text(early), text(openFile(file!))])).toEqual(['{}\n', '{}\n']);
});

test('the list of files stays complete while they are compressed', async () => {
  const directory = temporaryDirectory();
  for (let index = 1; index <= 40; index++) writeFileSync(join(directory, fileName(index, index)), '{}\n');
  const compressed = applyRetention(directory, AUDIT_LIMITS, Infinity).then(() => true);
  const lengths = new Set<number>();
  while (!(await Promise.race([compressed, setImmediate(false)]))) lengths.add(listFiles(directory).length);
  expect([...lengths]).toEqual([40]);
});
