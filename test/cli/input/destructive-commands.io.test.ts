import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createProgram } from '../../../cli/program.ts';
import type { Client } from '../../../src/client/client.ts';
import { setUp } from '../../client/fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { runAtTerminal } from '../at-terminal.ts';

/** Destructive commands, with the text that each shows before it asks for confirmation. */
const LOSSES: readonly (readonly [line: string, gone: string])[] = [
  ['import keys.jsonl', '  a: old → new\n'],
  ['lease revoke 7', '  leased\n'],
  ['history keep --age 1m', 'changes older than 1m'],
  ['history compact 2', 'all changes up to revision 2'],
  ['quota delete app/', 'keys with the prefix app/: at most 5 keys'],
  ['quota delete --user anonymous', 'user anonymous: at most 9 requests per second'],
  ['role add clerk --read kv:a --replace', '  write kv:a\n'],
  ['role delete spare', '  read kv:b\n'],
  ['token delete ID', ' of ann: host 7\n'],
  ['cert revoke ann', 'every certificate issued to ann'],
  ['user revoke ann clerk', 'the permissions that ann has only through the role clerk'],
  ['user disable ann', '  ann, with the roles clerk\n  token '],
  ['user delete bob', '  bob, without a role\n'],
  ['auth disable', 'every client that a node admits gets full access'],
  ['auth rotate-secret', 'all logins'],
  ['gateway rotate-keys', 'sticky sessions'],
];

/** Seeds the cluster, and returns the id of a token. */
async function fill({ kv, leases, quotas, auth }: Client): Promise<string> {
  await kv.put('a', 'old');
  await kv.put('leased', '', { lease: await leases.grant({ id: 7n, ttlMs: 600_000 }) });
  await quotas.set('app/', { keysMax: 5 });
  await quotas.setRequests({ user: 'anonymous' }, 9);
  await auth.addRole('clerk', { read: ['kv:a'], write: ['kv:a'] });
  await auth.addRole('spare', { read: ['kv:b'] });
  await auth.addUser('ann', { roles: ['clerk'] });
  await auth.addUser('bob');
  await auth.createToken('ann', { label: 'host 7' });
  await auth.createToken('ann');
  return String((await auth.tokens())[0]?.id);
}

test('a destructive command shows what will be lost in a terminal, and asks for confirmation', async () => {
  const { cluster, client } = await setUp(1);
  const cwd = temporaryDirectory();
  writeFileSync(join(cwd, 'keys.jsonl'), '{"key":"a","value":"new"}\n{"key":"b","value":""}\n');
  const id = await fill(client);
  const wordsOf = (line: string): readonly string[] => line.replace('ID', id).split(' ');
  const options = { endpoints: cluster.endpoints, cwd };
  const { revision } = await client.kv.range({ prefix: '' });
  const refused = await Promise.all(
    LOSSES.map(([line], at) => runAtTerminal(wordsOf(line), at % 2 === 0 ? 'n\n' : '', options)),
  );
  for (const [at, [line, gone]] of LOSSES.entries()) {
    const output = `${line}: ${refused[at]?.stderr}`;
    expect([output, refused[at]?.status]).toEqual([expect.stringContaining(gone), 1]);
    expect(output).toMatch(/\nerror: nothing was changed \(NOT_CONFIRMED\)\n$/);
  }
  expect((await client.kv.range({ prefix: '' })).revision).toBe(revision);
  const done = await Promise.all(LOSSES.map(([line]) => runAtTerminal(wordsOf(line), 'y\n', options)));
  for (const [at, [line]] of LOSSES.entries())
    expect([line, done[at]?.status, done[at]?.stderr]).toEqual([line, 0, expect.stringContaining('[y/N]')]);
  expect((await client.kv.get('a'))?.text()).toBe('new');
  // The values are the same now, so the command does not ask.
  const again = await runAtTerminal(['import', 'keys.jsonl'], '', options);
  expect(again).toMatchObject({ status: 0, stderr: '2 keys imported, 2 of them replaced\n' });
});

test('the common verbs are aliases of the specific verbs, such as those of etcd', async () => {
  for (const [noun, one, other] of [
    ['lease', 'add', 'grant'],
    ['lease', 'delete', 'revoke'],
    ['quota', 'add', 'set'],
    ['quota', 'rm', 'delete'],
    ['token', 'add', 'create'],
    ['token', 'delete', 'revoke'],
    ['user', 'remove', 'delete'],
  ] as const) {
    const verbs = (await createProgram(noun)).commands[0]?.commands ?? [];
    const find = (word: string): object | undefined =>
      verbs.find((verb) => verb.name() === word || verb.aliases().includes(word));
    expect([noun, one, find(one)]).toEqual([noun, one, expect.anything()]);
    expect(find(one)).toBe(find(other));
  }
});
