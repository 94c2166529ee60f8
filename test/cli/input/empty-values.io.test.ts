/** An unset variable of a script never selects everything, and never switches a protection off. */

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { MAY_BE_EMPTY } from '../../../cli/input/empty-values.ts';
import { createProgram } from '../../../cli/program.ts';
import { setUp } from '../../client/fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { run, runInTest } from '../run-cli.ts';
import { setUpNode } from '../set-up-node.ts';

function refusal(words: string): object {
  return { status: 2, stderr: expect.stringContaining(words) as string };
}

test.each([
  "delete --prefix ''",
  'delete --prefix=',
  "delete '' --prefix",
  "delete log/ --to ''",
  "delete '' --to z",
  "delete '' --from-key",
  "kv delete -recurse ''",
  "collection delete-many files id --starts-with '' --yes",
  "collection update-many files id --gt '' --set {} --yes",
  "backup restore monday.backup --prefix '' --exact --yes",
  "backup undo --prefix '' --revisions 1 --yes",
  "backup run --once --to ''",
  "backup prune ''",
  "backup list ''",
  "alert silence service-down ''",
  "queue return mails ''",
  "token list --user ''",
  "shop order list ''",
  "get a --endpoints ''",
])('"%s" is refused before anything is sent', async (line) => {
  const { cluster } = await setUp(1);
  const args = line.split(' ').map((word) => (word === "''" ? '' : word));
  const ended = await runInTest(args, { endpoints: cluster.endpoints, cwd: temporaryDirectory() });
  expect(ended).toMatchObject(refusal('is empty'));
  expect(cluster.seen).toEqual([]);
});

test.each([
  'collection delete-many files id --equal --dry-run --yes',
  'collection import files a.csv --ignore --dry-run',
  'role add reader --read --dry-run',
])('in "%s", a flag does not take the next flag as its value', async (line) => {
  const { cluster } = await setUp(1);
  const ended = await runInTest(line.split(' '), { endpoints: cluster.endpoints, cwd: temporaryDirectory() });
  expect([ended, cluster.seen]).toMatchObject([refusal('--dry-run is a flag'), []]);
});

test('whatever may be empty is a flag or an operand of its command', async () => {
  const program = await createProgram('');
  for (const [path, names] of Object.entries(MAY_BE_EMPTY)) {
    const { options, registeredArguments } = path
      .split(' ')
      .reduce<Command>((parent, name) => parent.commands.find((each) => each.name() === name)!, program);
    const own = [...options.map(({ long }) => long), ...registeredArguments.map((each) => each.name())];
    expect({ path, stray: names.filter((name) => !own.includes(name)) }).toEqual({ path, stray: [] });
  }
});

test('--to-end deletes from a key on, alone and in a transaction, where an empty range is refused too', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  for (const key of ['a', 'b', 'y', 'z']) await client.kv.put(key, '');
  for (const range of ['"" --prefix', '"" z', 'a ""', '"" --to-end'])
    expect(await run(['txn'], { endpoints, input: `\ndelete ${range}\n` })).toMatchObject(
      refusal('is empty'),
    );
  expect(await run(['delete', 'a', '--all'], { endpoints })).toMatchObject(refusal('either a key or --all'));
  expect((await run(['delete', 'y', '--to-end'], { endpoints })).stdout).toBe('deleted 2\n');
  expect((await run(['txn'], { endpoints, input: '\ndelete b --to-end\n' })).stdout).toContain('deleted 1');
  expect((await run(['get', '--prefix', '', '--keys'], { endpoints })).stdout).toBe('a\n');
});

test('in a transaction, put reads @FILE, and stores a quoted value literally', async () => {
  const { cluster, client } = await setUp(1);
  const cwd = temporaryDirectory();
  writeFileSync(join(cwd, 'prod.json'), '{}');
  const txn = (lines: string) => run(['txn'], { endpoints: cluster.endpoints, cwd, input: `\n${lines}\n` });
  expect(await txn('put a 1\nput b @missing')).toMatchObject(refusal('write "@missing"'));
  expect(await txn('put a -')).toMatchObject(refusal('standard input'));
  await txn('put file @prod.json --ttl 1h\nput text "@prod.json" --ttl 1h');
  const { entries } = await client.kv.range({ prefix: '' });
  expect(entries.map(({ value }) => Buffer.from(value).toString())).toEqual(['{}', '@prod.json']);
});

test('no backup is written with an empty or unknown variable, except those that Kubernetes sets', async () => {
  const { endpoints } = (await setUpNode()).cluster;
  const cwd = temporaryDirectory();
  const save = (env: Record<string, string>) => run(['backup', 'save', 'plain'], { endpoints, cwd, env });
  for (const name of ['KVORUM_BACKUP_RECIPIENT', 'KVORUM_BACKUP_RECIPIENTS_FILE'])
    expect(await save({ [name]: '' })).toMatchObject(refusal(`${name} is empty`));
  expect(await save({ KVORUM_BACKUP_RECIPIENTS: 'age1' })).toMatchObject(refusal('is unknown'));
  expect(existsSync(join(cwd, 'plain'))).toBe(false);
  const accepted = {
    KVORUM_BACKUP_TO: '',
    KVORUM_BACKUP_KEEP_DAILY: '3',
    KVORUM_BACKUP_SERVICE_HOST: '10.0.0.1',
    KVORUM_BACKUP_SERVICE_PORT_METRICS: '80',
    KVORUM_BACKUP_PORT: 'tcp://10.0.0.1:80',
    KVORUM_BACKUP_PORT_80_TCP_ADDR: '10.0.0.1',
  };
  expect(await save(accepted)).toMatchObject({ status: 0 });
});
