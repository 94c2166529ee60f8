import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { FILES, LINES } from '../../../cli/input/flag-effects/command-lines.ts';
import { runAsProcess } from '../../../cli/run-cli.ts';
import { GuardedCluster } from '../../../node/guarded-cluster.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { notes } from '../world.ts';
import { COMMANDS, OPEN_COMMANDS } from './cli-entry-points.ts';
import { GUEST } from './guest.ts';

/** Number of commands that run concurrently. */
const CONCURRENCY = 4;

/** Replaces the usual lines that change nothing, or that name what this cluster lacks. */
const OWN_LINES: Readonly<Record<string, string>> = {
  erase: '--yes',
  'machine dump': 'notes',
  'shop currency': 'USD',
};

let guarded: GuardedCluster;
const directory = temporaryDirectory();
beforeAll(async () => {
  guarded = await GuardedCluster.start(1, GUEST, {}, [notes]);
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(directory, name), text);
});
afterAll(async () => {
  await guarded[Symbol.asyncDispose]();
});

// This is also the one case of each of these commands that runs as a process.
test('a command is denied without its required permission, and the error names the permission', async () => {
  const left = COMMANDS.filter((name) => !(name in OPEN_COMMANDS)).map((name) =>
    `${name} ${OWN_LINES[name] ?? LINES[name]?.[0] ?? ''}`.trim().split(' '),
  );
  const address = guarded.cluster.address(1);
  const port = address.slice(address.lastIndexOf(':') + 1);
  const open: string[] = [];
  const runWorker = async (): Promise<void> => {
    for (let args = left.shift(); args !== undefined; args = left.shift()) {
      const typed = args.map((word) => ({ PORT: port, ORDER: '1' })[word] ?? word);
      const { status, stdout, stderr } = await runAsProcess(typed, {
        cwd: directory,
        endpoints: [address],
        env: { KVORUM_PASSWORD: 'a long password' },
      });
      if (status !== 5 || !stderr.includes('anonymous may not'))
        open.push(`${args.join(' ')}: ${status} ${stdout}${stderr}`);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, runWorker));
  expect(open).toEqual([]);
});
