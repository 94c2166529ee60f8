import { expect, test } from 'vitest';
import { COMMANDS, OPEN_COMMANDS } from './cli-entry-points.ts';

test('every exemption from permissions names a command', () => {
  expect(Object.keys(OPEN_COMMANDS).filter((name) => !COMMANDS.includes(name))).toEqual([]);
});
