/**
 * Scripts written against the manuals of recent releases get the same results from this release. The last release's
 * results are stored in same-commands.json. Run this test with `RECORD=1` to regenerate them.
 */

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { findFreeBlock } from '../../../cluster/ports.ts';
import { present } from '../../../src/lib/base/assert.ts';
import { splitLine } from '../../../src/lib/text/split-line.ts';
import { runAtTerminal } from '../../cli/at-terminal.ts';
import { type Ended, PROGRAM, type RunOptions, start, startNode } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { RELEASES } from './releases.ts';

const RESULTS = join(import.meta.dirname, 'same-commands.json');

/** The manuals' commands that terminate on their own, in a meaningful order. */
const COMMANDS = `
put greeting hi
get greeting
put config @config.json
put author -- @ann
put lock me --if-rev 0
put lock me --if-rev 0
put user/ann 1
get --prefix user/ --limit 20 --json
get greeting --timeout 30s
get greeting --json
--json get greeting
lease grant 30s --id 2f1a
put workers/ada busy --lease 2f1a
lease keep-alive 2f1a --once
lease revoke 2f1a
export --prefix user/ users.jsonl
import users.jsonl
log greeting
get greeting --rev 3
ls user/ --delimiter /
history keep --age 2h
delete --prefix user/
service register api 10.0.0.7:8080 --tag v2 --meta zone=a --id api-1 --ttl 10m
service list
service list api --passing --tag v2
service heartbeat api api-1
service deregister api api-1
shop user register ada ada@example.org
shop product add "Blue mug" --price 12.50 --stock 40 --sku mug-1
shop product add "Lamp" --price 9.00 --stock 5 --sku lamp-7
shop order place ada mug-1:2 lamp-7
shop order list --state created
shop user role ada admin
shop product export products.csv
shop product import products.csv --yes
queue send mails "welcome ann"
queue list
queue list mails
queue return mails
queue remove mails 1
role add jobs --read kv:jobs/ --write kv:jobs/ --write lock:jobs/ --include service
user add billing --role service --no-password
user grant billing jobs
quota set app/ --bytes 100MiB --keys 50000
quota list
quota delete app/
quota user billing --requests 500/s
quota role service --requests 2000/s
quota delete --user billing
user list
role list
role delete nobody
backup save monday.backup
backup restore monday.backup --prefix user/
cert ca
cert server localhost
history compact 3
get greeting --rev 2
get nothing
delete nothing
member remove 9
fetch greeting
`;

interface Result {
  readonly line: string;
  readonly status: number | null;
  readonly stdout: string;
}

type Run = (words: readonly string[], options: RunOptions) => Promise<Ended>;

/** Runs the commands on a new cluster and in a new directory. */
async function runCommands(runOne: Run): Promise<readonly (Ended & { readonly line: string })[]> {
  const cwd = temporaryDirectory();
  writeFileSync(join(cwd, 'config.json'), '{"colour":"red"}');
  const address = `127.0.0.1:${await findFreeBlock(clusterPort(), 1)}`;
  const node = [
    'node',
    '--id',
    '1',
    '--members',
    `1=${address}`,
    '--cluster-id',
    'commands',
    '--dir',
    join(cwd, 'n1'),
  ];
  const { process: running } = start(node);
  const env = { HOME: cwd, XDG_CONFIG_HOME: cwd, KVORUM_PASSWORD: 'correct horse battery' };
  // On a busy host, the node may need longer to start than the first command waits.
  await start(['get', 'greeting', '--timeout', '60s'], { endpoints: [address], cwd, env }).ended;
  const ends = [];
  for (const line of COMMANDS.trim().split('\n')) {
    const { words } = splitLine(line);
    ends.push({ line, ...(await runOne(words, { endpoints: [address], cwd, env })) });
  }
  running.kill();
  await once(running, 'exit');
  return ends;
}

async function resultsOf(program: string): Promise<readonly Result[]> {
  const ends = await runCommands((words, options) => startNode([program, ...words], options).ended);
  return ends.map(({ line, status, stdout }) => ({ line, status, stdout: maskVariableParts(stdout) }));
}

/** Masks what differs between runs: times, random ids, and ids derived from log indexes. */
function maskVariableParts(text: string): string {
  return text
    .replaceAll(/\d{4}-\d\d-\d\d(?:T[\d:.]+Z)?/g, 'TIME')
    .replaceAll(/\b[\da-f]{16,}\b/g, 'ID')
    .replaceAll(/\b\d+ bytes\b/g, 'SIZE bytes')
    .replaceAll(/(revision |Revision":)\d+/g, '$1N')
    .replaceAll(/^(?:\d+(?: +|$))+/gm, 'N ')
    .replaceAll(/^N \d+,\d+ /gm, 'N N,N ')
    .replaceAll(/ {2,}/g, '  ');
}

test('commands from recent manuals have the same output and exit status', async () => {
  if (process.env['RECORD'] !== undefined) {
    const { program } = await builtCommit(present(RELEASES.at(-1), 'there is a release').commit);
    writeFileSync(RESULTS, `${JSON.stringify(await resultsOf(program), undefined, 2)}\n`);
  }
  expect(await resultsOf(PROGRAM)).toEqual(JSON.parse(readFileSync(RESULTS, 'utf8')));
});

test('on an 80-column terminal, each command reports what it did, and no line overflows', async () => {
  const ends = await runCommands((words, options) => runAtTerminal(words, 'yes\n', options));
  const silent = ends.filter(({ stdout, stderr }) => `${stdout}${stderr}`.trim() === '');
  expect(silent.map(({ line }) => line)).toEqual([]);
  const wide = ends.flatMap(({ line, stdout }) =>
    stdout
      .split('\n')
      .flatMap((shown) => (shown.length > 80 && !shown.startsWith('{') ? `${line}: ${shown}` : [])),
  );
  expect(wide).toEqual([]);
});
