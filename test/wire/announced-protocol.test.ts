import { expect, test } from 'vitest';
import { announcedProtocol } from '../../src/wire/announced-protocol.ts';

test('only a positive integer announces a protocol version', () => {
  expect(announcedProtocol({ 'kvorum-protocol': '9' })).toBe(9);
  for (const version of [undefined, '', 'x', '0', '-1', '1.5'])
    expect(announcedProtocol({ 'kvorum-protocol': version })).toBeUndefined();
});
