import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import type { DashboardAction } from '../../../src/apps/dashboard/actions/action.ts';
import { commandOf, shellWord } from '../../../src/apps/dashboard/actions/command-of.ts';

const WORDS = [
  'plain',
  '',
  "it's",
  '$(id) `id` "x" \\n !!',
  '-x',
  '=ls',
  '~',
  'two\nlines',
  "\u001B]0;title\u0007 \\' \t",
  '\u202Egnp.exe',
  '日本 🙂',
  '*',
];

test('shells and terminals treat every argument of a displayed command as plain text', () => {
  const quoted = WORDS.map(shellWord);
  expect(quoted.join(' ')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  const script = `printf '%s\\0' ${quoted.join(' ')}`;
  const output = execFileSync('bash', ['-c', script], { env: { ...process.env, LC_ALL: 'C.UTF-8' } });
  expect(output.toString().split('\0').slice(0, -1)).toEqual(WORDS);
});

const DOCUMENT = { collection: 'users', key: '42', version: '' };

test.each<readonly [DashboardAction, string | undefined]>([
  [
    { kind: 'drain', service: 'a', id: '-1', undo: false },
    'npx kvorum service drain --endpoints h:1,h:2 -- a -1',
  ],
  [
    { kind: 'put', key: 'a b', value: '@file', ifRevision: 7, keepTtl: true },
    "npx kvorum put 'a b' --endpoints h:1,h:2 --if-rev 7 --keep-ttl -- @file",
  ],
  [
    { kind: 'put', key: '-a', value: '@file', ifRevision: 0, keepTtl: false },
    'printf %s @file | npx kvorum put --endpoints h:1,h:2 --if-rev 0 -- -a -',
  ],
  [
    { kind: 'rollback', revision: 3, base: 5, reason: 'too slow' },
    "npx kvorum gateway rollback 3 --endpoints h:1,h:2 --reason 'too slow'",
  ],
  [
    { kind: 'silence', name: 'node-down', subject: 'n1', hours: 4, reason: '' },
    'npx kvorum alert silence --endpoints h:1,h:2 --for 4h -- node-down n1',
  ],
  [{ kind: 'delete', key: '-a', ifRevision: 7 }, 'npx kvorum delete --endpoints h:1,h:2 --if-rev 7 -- -a'],
  [
    { kind: 'restore', key: '-a', revision: 5, ifRevision: 7 },
    'npx kvorum history rollback --endpoints h:1,h:2 --if-rev 7 -- -a 5',
  ],
  [{ kind: 'delete', key: 'hex:ff', ifRevision: 7 }, undefined],
  [{ kind: 'queue', queue: 'mails', verb: 'return' }, 'npx kvorum queue return --endpoints h:1,h:2 -- mails'],
  [{ kind: 'queue', queue: '-report', verb: 'run' }, 'npx kvorum queue run --endpoints h:1,h:2 -- -report'],
  [{ kind: 'retry-run', queue: 'order', id: 7 }, 'npx kvorum queue return --endpoints h:1,h:2 -- order 7'],
  [
    { kind: 'retry-from', queue: 'order', id: 7, step: 'pay now', force: true },
    "npx kvorum queue return --endpoints h:1,h:2 --from-step 'pay now' --force -- order 7",
  ],
  [{ kind: 'promote-run', queue: 'order', id: 7 }, 'npx kvorum queue promote --endpoints h:1,h:2 -- order 7'],
  [
    { kind: 'signal-run', queue: 'order', id: 7, name: 'paid', data: '{}' },
    "npx kvorum queue signal --endpoints h:1,h:2 --data '{}' -- order 7 paid",
  ],
  [
    { kind: 'cancel-run', queue: 'order', id: 7, reason: '' },
    'npx kvorum queue cancel --endpoints h:1,h:2 -- order 7',
  ],
  [
    { kind: 'delete-document', ...DOCUMENT },
    `npx kvorum collection delete --endpoints h:1,h:2 -- users '"42"'`,
  ],
  [
    { kind: 'edit-document', ...DOCUMENT, set: [{ name: 'n', type: 'bigint', text: '1' }], unset: [] },
    `npx kvorum collection update --endpoints h:1,h:2 -- users '"42"' '{"n":{"$bigint":"1"}}'`,
  ],
  [{ kind: 'edit-document', ...DOCUMENT, set: [], unset: ['n'] }, undefined],
])('the displayed command is equivalent to the action on the page: %#', (action, command) => {
  expect(commandOf(action, ['h:1', 'h:2'])).toBe(command);
});
