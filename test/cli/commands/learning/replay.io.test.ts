import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { start } from '../../run-cli.ts';

const directory = temporaryDirectory();

/** The leader is partitioned, and serves a stale read. */
const STALE_READ = `kvorum-run 1
seed 1
nodes 3
bug birch
3.0 put 3 colour red
4.0 cut 3
10.0 put 1 colour blue
11.0 get 3 colour
12.0 heal
13.0 end 00000000
`;

function replay(text: string, ...flags: readonly string[]): ReturnType<typeof start>['ended'] {
  const file = join(directory, 'run.txt');
  writeFileSync(file, text);
  return start(['sim', '--replay', file, ...flags]).ended;
}

test('a replay prints what happened, and fails if an invariant is violated', async () => {
  const { status, stdout, stderr } = await replay(STALE_READ);
  expect(stdout).not.toContain('> heal');
  expect(stdout).toMatch(/> cut 3\n[^]*Node [12] is the leader in term 2[^]*responds to .*get colour.*red/);
  expect(stderr).toMatch(
    /differed when it was saved[^]*An invariant was violated after 11[^]*without checking/,
  );
  expect(status).toBe(1);
});

test('without the mutant, a replay violates no invariant, and prints JSON', async () => {
  const { status, stdout } = await replay(STALE_READ.replace('bug birch\n', ''), '--json');
  expect(JSON.parse(stdout)).toMatchObject({ setup: { seed: 1, nodes: 3 }, isSame: false, failure: null });
  expect(status).toBe(0);
});

test('a truncated run file, and flags of other simulations, are rejected', async () => {
  const cut = await replay(STALE_READ.slice(0, 80));
  expect([cut.status, cut.stderr]).toEqual([2, expect.stringMatching(/truncated/)]);
  const wrong = await replay(STALE_READ.replace('cut 3', 'cutt 3'));
  expect([wrong.status, wrong.stderr]).toEqual([
    2,
    expect.stringMatching(/"cutt 3" at 4 s: there is no command/),
  ]);
  const mixed = await replay(STALE_READ, '--seed', '7');
  expect([mixed.status, mixed.stderr]).toEqual([2, expect.stringMatching(/cannot be used with/)]);
});
