/** A node that lacks permission for a file in its data directory names the file. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmod, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const PROGRAM = fileURLToPath(new URL('../../../dist/package/kvorum.js', import.meta.url));
/** Root can open every file, unless it drops these capabilities. */
const ORDINARY =
  process.getuid?.() === 0 ? ['setpriv', '--bounding-set', '-dac_override,-dac_read_search'] : [];
const canRefuse = ORDINARY.length === 0 || spawnSync('setpriv', [...ORDINARY.slice(1), 'true']).status === 0;

interface End {
  readonly code: number | null;
  readonly text: string;
}

/** Runs a node until it exits. It is asked to stop once it is the leader. */
async function runNode(directory: string, port: number): Promise<End> {
  const flags = ['--id=1', `--members=1=127.0.0.1:${port}`, '--cluster-id=c', `--dir=${directory}`];
  const [command = '', ...args] = [...ORDINARY, process.execPath, PROGRAM, 'node', ...flags];
  const child = spawn(command, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  let text = '';
  child.stderr.on('data', (data: Buffer) => {
    const led = text.includes('"role":"leader"');
    text += data.toString();
    // A second signal would terminate the node immediately.
    if (!led && text.includes('"role":"leader"')) child.kill('SIGTERM');
  });
  const [code] = (await once(child, 'close')) as [number | null];
  return { code, text };
}

test.runIf(canRefuse)('a permission error names the file', async () => {
  const parent = temporaryDirectory();
  const [port = 0] = await freePorts(1);
  const directory = join(parent, 'n1');
  expect(await runNode(directory, port)).toMatchObject({ code: 0 });
  const segment = (await readdir(join(directory, 'log'))).find((name) => /^log-.*segment$/.test(name)) ?? '';
  const paths = [
    'identity.json',
    join('lock-database', 'LOCK'),
    join('log', segment),
    join('log', 'seal'),
    join('state', 'current'),
    join('state', 'state-1', 'CURRENT'),
    join('state', 'state-1', 'LOCK'),
    'log',
    'state',
  ];
  for (const name of paths) {
    const path = join(directory, name);
    const mode = name === 'log' || name === 'state' ? 0o700 : 0o600;
    await chmod(path, 0);
    const { code, text } = await runNode(directory, port);
    await chmod(path, mode);
    expect({ name, code, text }).toEqual({ name, code: 6, text: expect.stringContaining(path) });
    expect(text).toContain('Give the user who runs this command access');
    expect(text).not.toContain('Check the disk');
  }
  expect(await runNode(directory, port)).toMatchObject({ code: 0 });
});
