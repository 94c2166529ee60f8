import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { askTwice, readPassword } from '../../../cli/input/password.ts';
import { captureStderr } from '../../support/capture-output.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test('a new password is requested again until the user types it the same way twice', async () => {
  const typed = ['secret', 'secert', 'secret', 'secret'];
  const prompts: string[] = [];
  const ask = async (prompt: string) => {
    prompts.push(prompt);
    return typed.shift() ?? '';
  };
  const stderr = captureStderr();
  expect(await askTwice('password for ann: ', ask)).toBe('secret');
  expect(stderr).toEqual(['The passwords do not match. Try again.\n']);
  expect(prompts).toEqual(['password for ann: ', 'repeat it: ', 'password for ann: ', 'repeat it: ']);
});

test('a space at the end of a password is kept, with a warning', async () => {
  const file = join(temporaryDirectory(), 'password');
  const stderr = captureStderr();
  writeFileSync(file, 'open sesame\r\n');
  expect([await readPassword(file, ''), stderr]).toEqual(['open sesame', []]);
  writeFileSync(file, 'open sesame \r\n');
  expect(await readPassword(file, '')).toBe('open sesame ');
  expect(stderr.join('')).toContain('ends with a space');
});
