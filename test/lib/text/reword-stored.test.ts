import { expect, test } from 'vitest';
import { describeDenial } from '../../../src/core/machine/root/auth/authorize.ts';
import { rewordStored, STORED_PHRASES } from '../../../src/lib/text/reword-stored.ts';
import { filesIn, readPage } from '../../system/manual/pages.ts';

test('a stored phrase is reworded, and the text around it is unchanged', () => {
  expect(rewordStored(describeDenial('bob', { machine: 'kv', may: 'write', from: '' }))).toBe(
    'bob may not write all of kv: ask an administrator for a role that allows it',
  );
  expect(rewordStored('it did not answer for 5 min: spare n4 took its place')).toBe(
    'it did not respond for 5 min: spare n4 replaced it',
  );
  expect(rewordStored('connect ECONNREFUSED')).toBe('connect ECONNREFUSED');
});

test('the state machines still write every stored phrase in its original wording', () => {
  const sources = filesIn(['src/core/machine'], /\.ts$/).map(readPage).join('\n');
  expect(STORED_PHRASES.filter(([stored]) => !sources.includes(stored))).toEqual([]);
});
