/**
 * Runs the last release's own tests of the command line and of its manual, in its own checkout, with this build's
 * package. Tests that are changed along with the product cannot show that a user's program still works.
 */

import {
  chmodSync,
  cpSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import type { JsonTestResults } from 'vitest/node';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../manual/pages.ts';
import { runIn } from '../package/installed.ts';
import { currentChanges } from './current-changes.ts';
import { RELEASES } from './releases.ts';

/** A test of that release that fails on purpose. Empty this list with each release. */
interface Change {
  readonly test: string;
  /** Part of the failure's message or stack, so that the entry excuses no other failure. */
  readonly failure: string;
  /** Words of its entry in the changelog. Without them, only the wording of a message has changed. */
  readonly entry?: string;
}

const CHANGES: readonly Change[] = [
  {
    // That test passes a client of its own release to this build's adapter.
    test: 'better-auth: a user signs up at one instance, and signs in at another',
    failure: 'expectedType is not a function',
    entry: 'A collection works only with a client of the same release',
  },
  {
    test: 'commands select by list items, alternatives and other fields, and write many documents',
    failure: 'collection.io.test.ts:112:',
    entry: 'bulk writes now accept them',
  },
  // These tests run nodes of their own release.
  ...[
    ['sql prints tables, JSON and CSV, reads scripts, and refuses with a code', 'sql.io.test.ts:61:'],
    [
      'an export imports into an equal collection, and control characters never reach a terminal',
      'collection.io.test.ts:186:',
    ],
  ].map(([test = '', failure = '']) => ({
    test,
    failure,
    entry: '`collection export` fails with `VERSION_UNSUPPORTED`',
  })),
  {
    test: 'under derive without derived, the commands accept a kind once it is stored in that field',
    failure: 'shapes.io.test.ts:284:',
    entry: 'a collection with derived fields',
  },
  ...[
    'kv put /app/x 1 && kv get /app/x',
    'kv put --ttl 1h /app/y 1 && get /app/y',
    'put dir/x 1 && keys dir/',
    'put b 2 && get a b --print-value-only',
    'put piped - --command-timeout 9s && get piped',
  ].map((lines) => ({
    test: `"${lines}" works as in 0.17, and warns that the other tool differs`,
    failure: 'as-typed.io.test.ts:110:',
    entry: 'Lines that another tool reads differently',
  })),
  ...['SETEX cached 900 - && get cached'].map((lines) => ({
    test: `"${lines}" works as in 0.17, and warns that the other tool differs`,
    failure: 'as-typed.io.test.ts:110:',
    entry: 'store `-` and `@file` literally',
  })),
  ...['put deep/x/y 1 && kv get -recurse -keys deep/', 'put deep/x/y 1 && kv get -keys --prefix deep/'].map(
    (lines) => ({
      test: `"${lines}" works as in 0.17, and warns that the other tool differs`,
      failure: 'as-typed.io.test.ts:111:',
    }),
  ),
  ...[
    '"get a --limit 1" exits with 0, and says "--limit has no effect without --prefix"',
    '"get --prefix a --count --reverse" exits with 0, and says "--reverse has no effect with --count"',
    '"service list --checks" exits with 0, and says "--checks has no effect"',
    '"service add x 127.0.0.1:1 --every 1s" exits with 0, and says "--every has no effect"',
    '"shop order list --user-by id --until now" exits with 0, and says "--user-by has no effect"',
  ].map((test) => ({
    test,
    failure: 'as-typed.io.test.ts:88:',
    entry: 'A flag or operand that has no effect',
  })),
  {
    test: '"get --prefix b --prefix a" exits with 0, and says "the last --prefix overrides"',
    failure: 'as-typed.io.test.ts:88:',
    entry: 'Two values for a flag',
  },
  {
    test: '"lock l echo --wait 10s --raw" exits with 0, and says "Kvorum takes --wait, --raw as its own"',
    failure: 'as-typed.io.test.ts:88:',
    entry: 'A flag after the name of a program',
  },
  {
    test: 'a transaction warns of operations that cannot run, and keeps its status if the reader leaves',
    failure: 'as-typed.io.test.ts:120:',
    entry: 'that can never run',
  },
  {
    test: 'an instance with a check is listed, shown, drained and deleted by the ID that was printed',
    failure: 'as-typed.io.test.ts:142:',
    entry: 'A flag or operand that has no effect',
  },
  {
    test: 'with --json, warnings are part of an early error, and otherwise appear before the command waits',
    failure: 'output.io.test.ts:62:',
    entry: 'Two values for a flag',
  },
  {
    test: 'a script writes with --if-locked only while its lock is held',
    failure: 'locks-and-queues.io.test.ts:100:',
    entry: '`delete --all`',
  },
  {
    test: 'a copy of a stopped cluster becomes a cluster of its own, with the same data',
    failure: 'dev.io.test.ts:281:',
    entry: 'that running nodes do not have',
  },
  {
    test: '`run` warns if PORT overrides its port',
    failure: 'dev.io.test.ts:347:',
    entry: 'if `PORT` differs',
  },
  {
    test: "deleting a prefix skips Kvorum's internal keys, unless the prefix names them",
    failure: 'delete-keys.io.test.ts:44:',
    entry: '`delete --all`',
  },
  {
    test: 'delete asks for confirmation in a terminal, and changes nothing unless the answer is yes',
    failure: 'delete-keys.io.test.ts:70:',
    entry: '`delete --all`',
  },
  {
    test: 'a write of a wrong kind or enum value is refused unless it is forced, and an unchanged one may stay',
    failure: 'shapes.io.test.ts:70:',
    entry: 'a field that the published shape lacks',
  },
  {
    test: 'an import converts before the schema runs, and names what it would lose',
    failure: 'shapes.io.test.ts:204:',
    entry: 'a column that `--schema` would drop',
  },
  {
    test: 'an import accepts the enum values of an older shape with a warning, and no others',
    failure: 'shapes.io.test.ts:308:',
    entry: 'without a required field',
  },
  {
    test: 'the flags ["--older-than","1d","--to","missing"] are rejected',
    failure: 'archive.io.test.ts:258:',
    entry: 'Two values for a flag',
  },
  {
    test: 'a number that names two records causes a warning unless a flag decides, and money is shown in its currency',
    failure: 'shop.io.test.ts:178:',
    entry: 'the SKU or name of another',
  },
  {
    test: 'a restore to the middle of a backfill completes the index, and no command omits collections silently',
    failure: 'continuous-backup.io.test.ts:87:',
    entry: "`--prefix ''` of `backup restore`",
  },
  {
    test: 'every backup command works with encrypted backups, and explains a missing or wrong key',
    failure: 'encrypted-backups.io.test.ts:65:',
    entry: 'a name that ends with `.age`',
  },
  {
    test: 'a request runs once and alone, and a crash after the first health check fails it',
    failure: 'service-restart.io.test.ts:91:',
    entry: 'Two values for a flag',
  },
  {
    test: 'a lock may have the name of a subcommand that was added later',
    failure: 'locks-and-queues.io.test.ts:58:',
    entry: '`lock hold NAME -- COMMAND`',
  },
  {
    test: '`events --since 1970-01-01` lists all events, not only the latest',
    failure: 'expected [ 3, 1, 5 ]',
    entry: '`--last` of `logs`, `events`',
  },
  {
    test: 'the command shows the last lines of a time range',
    failure: 'logs.io.test.ts:221:',
    entry: '`--last` of `logs`, `events`',
  },
  {
    test: "an export by a user who may not read the cluster's status names the missing permission",
    failure: 'order-money.io.test.ts:138:',
    entry: '`shop order export` no longer needs',
  },
  {
    test: '`kvorum audit` lists who changed what, and can be filtered by key',
    failure: 'audit.io.test.ts:43:',
  },
  {
    test: 'a product can be added, ordered, paid and confirmed by commands',
    failure: 'shop.io.test.ts:104:',
    entry: "the shop's headings `PRICE` and `TOTAL`",
  },
  ...['8 (blog.ts)', '59', '116', '162'].map((sample) => ({
    test: `src/docs/guides/data-modelling.md:${sample} prints what the manual says`,
    failure: 'samples.io.test.ts:107:',
    entry: '`derive` without `derived`',
  })),
  {
    test: 'while the store is unavailable, each sample exits or waits with a clear message',
    failure: 'samples.io.test.ts:140:',
    entry: '`derive` without `derived`',
  },
  {
    test: 'src/docs/guides/collections.md:200 prints what the manual says',
    failure: 'samples.io.test.ts:107:',
    entry: '`ready()`, while stored documents lack',
  },
  {
    test: 'a certificate names its user with --client-cert-auth, and its revocation counts either way',
    failure: 'etcd-identity.io.test.ts:66:',
    entry: 'a client certificate acts as its user',
  },
  ...[
    [
      "listings mask Kvorum's secrets unless they name its prefix, and an export with them is private",
      'secret-keys.io.test.ts:23:',
    ],
    [
      "commands warn of custom roles that can read or replace the gateways' keys",
      'secret-readers.io.test.ts:48:',
    ],
    ['a caller who may not list the roles still adds one, and is warned', 'secret-readers.io.test.ts:62:'],
  ].map(([test = '', failure = '']) => ({ test, failure, entry: 'Ranges, watches and exports omit' })),
  {
    test: 'the upgrade check names the command that gives the alerts role of release 0.11 what it lacks',
    failure: 'upgrade-check.io.test.ts:80:',
    entry: 'roles `alerts` and `eraser`',
  },
  {
    test: 'a dry run agrees with the import of an etcd snapshot',
    failure: 'It would lack 1 user',
    entry: '`etcd import` fails if it would skip anything',
  },
  {
    test: 'kvorum etcd import --follow warns that changes may be pending while the source etcd is unavailable',
    failure: 'etcd.io.test.ts:48:',
    entry: 'if `--follow` could not catch up',
  },
  {
    test: '["node","--join","h:1","--dir","/does/not/exist","--dry-run"] is rejected as bad usage',
    failure: 'usage.io.test.ts:37:',
    entry: '`--dry-run` of `node` and `run`',
  },
  {
    test: 'on three hosts with TLS and RBAC, the application has least privilege, and survives a lost host',
    failure: 'cannot open kvorum-site/roles.sh',
    entry: 'and no `roles.sh`',
  },
  {
    test: '`kvorum init` creates one directory for all hosts, and only its owner can read the secrets',
    failure: 'init.io.test.ts:25:',
    entry: 'and no `roles.sh`',
  },
  {
    test: '`kvorum init` generates a site with a service of its own user, and without the shop',
    failure: 'admin-password-file',
    entry: 'A new site from `init` has authentication on',
  },
  {
    test: 'register --keep takes its registration back from a draining successor, as join does',
    failure: 'service.io.test.ts:95:',
    entry: 'from a successor that drains',
  },
  {
    test: 'erase reports its end, and restoring keys from an earlier backup then warns',
    failure: 'erase.io.test.ts:46:',
    entry: '`backup restore` of a state from before a known erasure',
  },
  {
    test: 'a restore also warns of an erasure in a cluster that was restored from the same one',
    failure: 'erase.io.test.ts:68:',
    entry: '`backup restore` of a state from before a known erasure',
  },
  {
    test: 'a restore names a truncated segment, skips a damaged backup, and warns of a later erasure',
    failure: 'continuous-backup.io.test.ts:308:',
    entry: '`backup restore` of a state from before a known erasure',
  },
  {
    test: 'a dry run, a restore and a drill refuse and warn alike, and an interrupted restore can be repeated',
    failure: 'continuous-backup.io.test.ts:361:',
    entry: '`backup restore` of a state from before a known erasure',
  },
  {
    test: 'the refusals of a European spreadsheet name each flag that it needs',
    failure: 'import.io.test.ts:256:',
    entry: 'stores the CSV column `NAME` in the field `name`',
  },
  {
    test: "a period's orders are exported with their payments and refunds, and no cell is a formula",
    failure: 'order-money.io.test.ts:78:',
    entry: '`shop order export` fails if archived orders',
  },
  {
    test: 'the encryption library is a separate file of the package, and its licences are included',
    failure: 'encrypted-backups.io.test.ts:123:',
    entry: 'are now installed as dependencies',
  },
];

/**
 * Removes races from that release's tests, and updates reworded messages or takes the changelog's steps where a failure would hide a test's other
 * cases. Empty it with each release too.
 */
const PATCH = join(ROOT, 'test/system/releases/previous-tests.patch');

const FILES = [
  'test/cli/',
  ...['code', 'samples', 'tutorial', 'integrations'].map((name) => `test/system/manual/${name}.io`),
];
const PROJECTS = ['smoke', 'fast', 'package'].flatMap((name) => ['--project', name]);

test('the changelog has the entries that excuse a failure', () => {
  const page = currentChanges();
  expect(CHANGES.filter(({ entry = '' }) => !page.includes(entry))).toEqual([]);
});

test("the last release's tests pass with this build, apart from the listed changes", async () => {
  const checkout = temporaryDirectory();
  // One test runs a command as another user.
  chmodSync(checkout, 0o755);
  const env = Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !/^(?:VITEST|THOROUGH|NODE_ENV|npm_config_local)/.test(name),
    ),
  );
  await runIn(checkout, 'git', ['clone', '--quiet', '--shared', '--no-checkout', ROOT, '.']);
  await runIn(checkout, 'git', ['checkout', '--quiet', RELEASES.at(-1)!.commit]);
  await runIn(checkout, 'git', ['apply', '--allow-empty', PATCH]);
  await runIn(checkout, 'npm', ['run', 'setup'], { env });
  rmSync(join(checkout, 'dist/package'), { recursive: true });
  cpSync(join(ROOT, 'dist/package'), join(checkout, 'dist/package'), { recursive: true });
  cpSync(join(ROOT, 'dist/src'), join(checkout, 'dist/src'), { recursive: true, filter: isDeclaration });
  provideDependencies(checkout);

  const report = join(temporaryDirectory(), 'report.json');
  await runIn(
    checkout,
    'node_modules/.bin/vitest',
    ['run', '--config', 'test/vitest.config.ts', ...PROJECTS, ...FILES],
    {
      env: { ...env, CLI: 'process', TEST_REPORT: report },
      maxBuffer: Infinity,
    },
  ).catch(() => 'the report lists the failures');
  // Packing must not have built that release's own package again.
  expect(await versionIn(checkout)).toBe(await versionIn(ROOT));

  const { testResults, numPassedTests }: JsonTestResults = JSON.parse(readFileSync(report, 'utf8'));
  console.info(`${numPassedTests} tests of the last release have passed`);
  const failures = testResults.flatMap(({ name, status, message, assertionResults }) => {
    const failed = assertionResults.filter((each) => each.status === 'failed');
    if (status === 'failed' && failed.length === 0)
      return [{ test: relative(checkout, name), failure: message }];
    return failed.map(({ fullName, failureMessages }) => ({
      test: fullName,
      failure: String(failureMessages),
    }));
  });
  expect(FILES.filter((file) => !testResults.some(({ name }) => name.includes(file)))).toEqual([]);
  expect({
    unlisted: failures.filter((failure) => !CHANGES.some((change) => excuses(change, failure))),
    outdated: CHANGES.filter((change) => !failures.some((failure) => excuses(change, failure))),
  }).toEqual({ unlisted: [], outdated: [] });
});

/** Gives the copied package this build's dependencies, both in the checkout and once it is packed and installed. */
function provideDependencies(checkout: string): void {
  const { dependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const manifest = join(checkout, 'package.json');
  writeFileSync(manifest, JSON.stringify({ ...JSON.parse(readFileSync(manifest, 'utf8')), dependencies }));
  for (const name of Object.keys(dependencies)) {
    const link = join(checkout, 'dist/package/node_modules', name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules', name), link);
  }
}

function excuses(change: Change, failed: Change): boolean {
  return failed.test === change.test && failed.failure.includes(change.failure);
}

function isDeclaration(path: string): boolean {
  return path.endsWith('.d.ts') || statSync(path).isDirectory();
}

function versionIn(directory: string): Promise<string> {
  return runIn(directory, process.execPath, ['dist/package/kvorum.js', '--version']);
}
