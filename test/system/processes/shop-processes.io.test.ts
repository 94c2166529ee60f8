/** `kvorum cluster start --shop`, which `npm start` runs: the shop's processes, and the lines that it prints. */

import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { kvorum } from './command.ts';
import { usePerTestCluster } from './per-test-cluster.ts';

const own = usePerTestCluster();
const { cluster } = own;

/** Extracts the example shell commands that `cluster start` printed for the shop. */
function printedLines(stderr: string): string {
  const [, after = ''] = stderr.split('Register, log in, order and pay:\n');
  return after.split(/\n(?! )/)[0] ?? '';
}

/** Pastes lines into a shell, and returns what it prints. */
function paste(shell: string, lines: string): string {
  return spawnSync(shell, { input: `${lines}\n`, encoding: 'utf8' }).stdout;
}

const isInstalled = (program: string): boolean => spawnSync(program, ['--version']).error === undefined;

test.runIf(isInstalled('curl'))(
  'two processes serve the shop, and the printed commands order and pay in every shell',
  async () => {
    const started = await cluster('start', '--shop', '--detach', '--json', '--port', own.port);
    expect(started).toMatchObject({ status: 0 });
    const { shop, endpoints } = JSON.parse(started.stdout);
    expect(shop).toMatchObject({ urls: [{}, {}], admin: { name: 'admin' } });
    expect(started.stderr).toContain(`with the password ${shop.admin.password}`);
    const lines = printedLines(started.stderr);
    const shells = ['sh', 'bash', 'zsh'].filter(isInstalled);
    for (const shell of shells) expect(paste(shell, lines)).toContain('"state":"paid"');

    expect(await cluster('stop')).toMatchObject({ status: 0 });
    const again = await cluster('start', '--shop', '--detach');
    expect(again).toMatchObject({ status: 0 });
    expect(again.stderr).not.toContain('with the password');
    expect(paste('sh', printedLines(again.stderr))).toContain('"state":"paid"');
    const at = ['--endpoints', endpoints.join(',')];
    const paid = await kvorum('shop', 'order', 'list', '--state', 'paid', '--json', ...at);
    expect(JSON.parse(paid.stdout).orders).toHaveLength(shells.length + 1);
  },
);
