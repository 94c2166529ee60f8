/** Adds a built-in state machine to a copy of the sources, as its author would, and uses it through a client. */

import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import type * as store from '../../../src/testing/memory/memory-store.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const ROOT = resolve(import.meta.dirname, '../../..');

const REQUESTS = `
import { PROTOCOL_VERSION } from '../../../../lib/base/version.ts';
import { field } from '../../framework/field.ts';
import { part, type Requests } from '../../framework/requests.ts';

export type NoteCommand = { readonly kind: 'write'; readonly text: string };
export type NoteQuery = { readonly kind: 'read' };

export const NOTE_REQUESTS: Requests<NoteCommand, { readonly kind: 'written' }, NoteQuery, string> = {
  name: 'kvorum-note',
  since: PROTOCOL_VERSION,
  isFree: true,
  commands: { write: { fields: { text: field.text({ max: 5 }) }, needs: part('write', 'notes') } },
  queries: { read: { needs: part('read', 'notes') } },
};
`;

const MACHINE = `
import { defineBuiltInMachine, withoutEvents } from '../../framework/built-in-machine.ts';
import { NOTE_REQUESTS } from './note-requests.ts';

export const note = defineBuiltInMachine(NOTE_REQUESTS, {
  apply: (records, { text }) => {
    records.put('text', text);
    return withoutEvents({ kind: 'written' });
  },
  query: (records) => records.get('text') ?? '',
});
`;

/** The files outside the machine's directory that must change, with their edits. */
const CHANGES: Readonly<Record<string, readonly (readonly [before: string, after: string])[]>> = {
  'src/core/machine/root/built-in-requests.ts': [
    ['import { MVCC_', "import { NOTE_REQUESTS } from '../features/note/note-requests.ts';\nimport { MVCC_"],
    ['  MVCC_REQUESTS,', '  NOTE_REQUESTS,\n  MVCC_REQUESTS,'],
  ],
  'src/node/built-in-machines.ts': [
    [
      'import { createMvcc }',
      "import { note } from '../core/machine/features/note/note.ts';\nimport { createMvcc }",
    ],
    ['    createMvcc(limits),', '    note,\n    createMvcc(limits),'],
  ],
};

function copyWithNotes(): string {
  const copy = temporaryDirectory();
  cpSync(join(ROOT, 'src'), join(copy, 'src'), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(copy, 'node_modules'));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(copy, path)), { recursive: true });
    writeFileSync(join(copy, path), text);
  };
  write('package.json', '{ "type": "module" }');
  write('src/core/machine/features/note/note-requests.ts', REQUESTS);
  write('src/core/machine/features/note/note.ts', MACHINE);
  for (const [path, changes] of Object.entries(CHANGES)) {
    let text = readFileSync(join(copy, path), 'utf8');
    for (const [before, after] of changes) {
      expect(text.split(before)).toHaveLength(2);
      text = text.replace(before, after);
    }
    write(path, text);
  }
  return copy;
}

test('a new state machine changes only two files outside its directory, and clients can use it', async () => {
  expect(Object.keys(CHANGES).length).toBeLessThanOrEqual(2);
  const copy = copyWithNotes();
  const { memoryStore }: typeof store = await import(join(copy, 'src/testing/memory/memory-store.ts'));
  await using client = memoryStore();
  const notes = client.machine('kvorum-note');
  expect(await notes.command({ kind: 'write', text: 'hello' })).toMatchObject({
    result: { kind: 'written' },
  });
  expect(await notes.query({ kind: 'read' })).toMatchObject({ result: 'hello' });
  await expect(notes.command({ kind: 'write', text: 'too long' })).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  });
});
