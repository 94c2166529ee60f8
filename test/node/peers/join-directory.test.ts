import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { requireEmpty } from '../../../src/node/peers/join-directory.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

function directoryWith(name: string): string {
  const directory = temporaryDirectory();
  writeFileSync(join(directory, name), '');
  return directory;
}

test.each(['joining', 'ca.pem', 'node.pem', 'identity.copy.json', 'identity.json', 'addresses.json'])(
  'a draft of %s does not block a join',
  (name) => expect(requireEmpty(directoryWith(`${name}.draft`))).resolves.toBeUndefined(),
);

test.each(['log', 'state', 'letter.draft'])('a directory with %s, but no identity, is refused', (name) =>
  expect(requireEmpty(directoryWith(name))).rejects.toMatchObject({ code: 'DIRECTORY_MISMATCH' }),
);
