import { existsSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { allocateDraft, removeAbandonedDrafts } from '../../../src/lib/files/unique-draft.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const PIDS = { own: process.pid, living: process.ppid, dead: 2 ** 30 };

test.for([
  { writer: 'dead', host: 'this', age: 'new', stays: false },
  { writer: 'living', host: 'this', age: 'old', stays: true },
  { writer: 'own', host: 'this', age: 'new', stays: true },
  { writer: 'own', host: 'this', age: 'old', stays: false },
  { writer: 'dead', host: 'another', age: 'new', stays: true },
  { writer: 'dead', host: 'another', age: 'old', stays: false },
] as const)(
  'the $age draft of the $writer pid on $host host stays: $stays',
  ({ writer, host, age, stays }) => {
    const directory = temporaryDirectory();
    const draft = allocateDraft(join(directory, 'a'.repeat(255))).replace(
      /(\w+)-\d+(?=-\w+\.draft$)/,
      (_, scope: string) => `${host === 'this' ? scope : '00000000'}-${PIDS[writer]}`,
    );
    const paths = [draft, join(directory, '.letter.draft')];
    for (const path of paths) {
      writeFileSync(path, '');
      if (age === 'old') utimesSync(path, 0, 0);
    }
    removeAbandonedDrafts(directory);
    expect(paths.map((path) => existsSync(path))).toEqual([stays, true]);
  },
);
