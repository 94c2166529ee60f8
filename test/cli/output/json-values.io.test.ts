/** The rule: with `--json`, a command prints exactly one value, unless its help says that it prints lines. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createProgram } from '../../../cli/program.ts';
import { clientOf } from '../../client/fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../../system/processes/process-cluster.ts';
import { findJsonError, leavesOf } from '../all-options.ts';
import { FILES, LINES, SEED_LINES } from '../input/flag-effects/command-lines.ts';
import { run, start } from '../run-cli.ts';

/** With `SEED_LINES` and the elections, these make two of each thing. */
const MORE_SEED_LINES: readonly string[] = [
  'shop subscribe order-paid ship',
  'alert silence node-down',
  'alert silence disk-full',
  'history keep --prefix k/ --revisions 5',
  'history keep --prefix l/ --revisions 5',
  'put k/b 4',
  'put k/b 5',
  'queue send reports two',
  'role add unused --read kv:a',
  'auth observe',
  'backup save backups/kvorum.backup',
  'backup run --to backups --once',
  'cert ca',
  'init --hosts 192.0.2.1,192.0.2.2,192.0.2.3 --names example.org --backups /backups --out site',
];

/** With `--json`, the commands of `config` connect to no host. */
const SITE = '--config site/kvorum.yaml';

/** Lines in place of those of `LINES`. The test replaces the words in capitals. */
const OWN_LINES: Readonly<Record<string, readonly string[]>> = {
  watch: ['--prefix k/ --from-rev 1 --limit 3'],
  export: ['', 'out/ --prefix k/ --dry-run'],
  'shop product export': ['taken.txt --force'],
  'shop order export': ['taken.txt --force'],
  'shop order cancel': ['OTHER_ORDER'],
  'cluster status': ['--dir DIR'],
  'cluster heal': ['--dir DIR'],
  'member delete': ['FOLLOWER'],
  'backup list': ['', 'backups'],
  'backup save': ['saved.backup'],
  'backup verify': ['saved.backup'],
  'backup restore': ['saved.backup --prefix k/'],
  'backup prune': ['--to backups --keep-last 1'],
  'queue receive': ['mails', 'reports --limit 2'],
  sql: ['FROM"people"'],
  'gateway top': ['--once --url GATEWAY'],
  'why refused': ['REQUEST'],
  'config check': [`${SITE} --all-hosts`, `${SITE} --for-start`, `${SITE} --host 192.0.2.1`],
  'config print': [`${SITE} --host 192.0.2.1`],
  'config explain': [`${SITE} --host 192.0.2.1`],
  'config files': [SITE],
  top: ['--once', '--clients --once'],
  logs: ['--dir DIR'],
  'role delete': ['unused'],
  'token show': ['TOKEN'],
  'token delete': ['TOKEN'],
  'cert client': ['ann'],
  'cert show': ['ca.pem'],
  sim: ['--seed 1 --seconds 1'],
};

/** The commands that do not run here, by reason. The tests of each command check its output. */
const NOT_RUN: Readonly<Record<string, readonly string[]>> = {
  'it prints lines until a signal, or the output of a program': [
    'service watch',
    'collection watch',
    'queue work',
    'schedule',
    'backup run',
    'gateway start',
    'lock hold',
    'exec',
    'run',
    'shell',
  ],
  'it prints one value, and then runs until a signal': [
    'shop serve',
    'dev',
    'cluster start',
    'backup drill',
    'elect lead',
    'api',
    'etcd start',
    'dashboard',
    'alert run',
    'play',
    'consul start',
  ],
  'it changes the processes, members or credentials that the other lines need': [
    ...['stop', 'add', 'replace', 'delete', 'kill', 'restart', 'pause', 'resume', 'slow', 'partition'].map(
      (verb) => `cluster ${verb}`,
    ),
    ...['add', 'invite', 'promote', 'replace', 'spare'].map((verb) => `member ${verb}`),
    'recover',
    'auth enable',
    'login',
    'logout',
    'init',
    'cert ca',
    'cert node',
    'cert server',
  ],
  'it changes something that this cluster lacks': [
    'service restart',
    'backup undo',
    'backup unplan',
    'migrate',
    'queue run',
    'queue ack',
    'etcd import',
    'alert test',
    'alert dismiss',
    'machine skip',
  ],
  'it prints lines, from a custom state machine': ['machine dump'],
};

const COMMANDS = leavesOf(await createProgram('')).filter(([, { options }]) =>
  options.some(({ long }) => long === '--json'),
);

test('every line and exception names a command', () => {
  const paths = COMMANDS.map(([path]) => path);
  const named = [...Object.keys(OWN_LINES), ...Object.values(NOT_RUN).flat()];
  expect(named.filter((name) => !paths.includes(name))).toEqual([]);
});

test('each command prints what its help says, on a cluster with two of each thing', async () => {
  await using cluster = await ProcessCluster.start(3);
  const cwd = temporaryDirectory();
  const env = { KVORUM_PASSWORD: 'correct horse battery', XDG_CONFIG_HOME: cwd };
  const setting = { endpoints: cluster.endpoints, cwd, env };
  mkdirSync(join(cwd, 'backups'));
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
  for (const line of [...SEED_LINES, ...MORE_SEED_LINES])
    expect(await run(line.split(' '), setting), `for ${line}`).toMatchObject({ status: 0 });
  const { auth, locks } = clientOf(cluster.endpoints);
  for (const name of ['nightly', 'weekly']) await locks.election(name).campaign('me');
  const { orders } = JSON.parse((await run(['shop', 'order', 'list', 'ann', '--json'], setting)).stdout);
  const gateway = start(['gateway', 'start', '--port', '0', '--json'], setting);
  const { url } = JSON.parse(await until('the gateway', () => /.*\n/.exec(gateway.stdout())?.[0]));
  const refused = await fetch(`${url}/unknown`);
  await refused.text();
  const words: Readonly<Record<string, string | number | null | undefined>> = {
    ORDER: orders[0].orderId,
    OTHER_ORDER: orders[1].orderId,
    GATEWAY: url,
    REQUEST: refused.headers.get('x-request-id'),
    DIR: cluster.local.directory.path,
    TOKEN: (await auth.tokens())[0]?.id,
    FOLLOWER: ((await cluster.leader()) % 3) + 1,
  };
  const skipped = Object.values(NOT_RUN).flat();
  for (const [path, command] of COMMANDS.filter(([each]) => !skipped.includes(each)))
    for (const line of OWN_LINES[path] ?? LINES[path] ?? ['']) {
      // A destructive command only previews, so that two of each thing remain.
      const isDestructive =
        command.options.some(({ long }) => long === '--yes') && !line.includes('--dry-run');
      const typed = `${path} ${line} --json ${isDestructive ? '--dry-run' : ''}`.split(' ').filter(Boolean);
      const args = typed.map((word) => String(words[word] ?? word));
      const { stdout, stderr } = await run(args, setting);
      expect.soft(findJsonError(stdout, command, args), `${args.join(' ')}\n${stderr}`).toBeUndefined();
      expect.soft(stderr, `for ${args.join(' ')}`).not.toContain('{"error"');
    }
});
