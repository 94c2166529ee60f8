import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { operatorToken } from '../../../src/node/auth/login-tokens.ts';
import { OperatorFile } from '../../../src/node/auth/operator-file.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const secretOf = (letter: number): Uint8Array => new Uint8Array(32).fill(letter);

test('after several concurrent changes, the file contains the newest token', async () => {
  const directory = temporaryDirectory();
  const file = new OperatorFile(directory);
  await Promise.all([1, 2, 3].map((letter) => file.follow(secretOf(letter))));
  expect(readFileSync(join(directory, 'operator-token'), 'utf8')).toBe(`${operatorToken(secretOf(3))}\n`);
});

test('if a token could not be stored, the next change stores it', async () => {
  const directory = temporaryDirectory();
  const blocked = join(directory, 'operator-token.draft');
  mkdirSync(blocked);
  const file = new OperatorFile(directory);
  await expect(file.follow(secretOf(1))).rejects.toThrow('EISDIR');
  rmSync(blocked, { recursive: true });
  await file.follow(secretOf(1));
  expect(readFileSync(join(directory, 'operator-token'), 'utf8')).toBe(`${operatorToken(secretOf(1))}\n`);
});
