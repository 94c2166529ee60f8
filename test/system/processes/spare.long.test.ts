/** Automatic replacement of a permanently lost node by a spare. */

import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SteadyLoad } from '../../../bench/measure/steady-load.ts';
import { connect } from '../../../src/client/client.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { TIMEOUT_MS, until } from '../../support/until.ts';
import { kvorum, launch } from './command.ts';
import { listWhere, voters } from './member-lists.ts';
import { ProcessCluster } from './process-cluster.ts';

test('no call fails while a spare replaces a node that was killed', async () => {
  await using cluster = await ProcessCluster.start(3);
  const { local, endpoints } = cluster;
  const dir = temporaryDirectory();
  const nodeFlags = ['--join', endpoints.join(','), '--port', String(await local.freePort())];
  const spare = launch(['node', '--dir', dir, ...nodeFlags, '--spare', '--after', '5s']);
  spare.stderr?.resume();
  onTestFinished(() => void spare.kill('SIGKILL'));
  await using client = connect(endpoints);
  await until('a spare', async () => {
    const { spares } = await client.spares.list();
    return spares.length === 1 || undefined;
  });

  const load = new SteadyLoad(endpoints, { clients: 4, pauseMs: 5 });
  await until('load', () => load.written > 200);
  const leader = await cluster.leader();
  const [lost = 0] = local.ids.filter((id) => id !== leader);
  await local.kill(lost);
  await until('a silent node', async () => {
    const { silent } = await client.spares.list();
    return silent.some(({ id }) => id === lost) || undefined;
  });
  const { stdout, stderr } = await kvorum('member', 'list', '--endpoints', endpoints.join(','));
  expect(stdout).toMatch(/^n4 +spare/m);
  expect(stderr).toContain(`node ${lost} has not responded for`);

  const { members } = await listWhere(cluster, 'the spare votes', (found) => voters(found).includes(4));
  expect(members.map(({ id }) => id)).toEqual([1, 2, 3, 4].filter((id) => id !== lost));
  const before = load.written;
  await until('more load', () => load.written > before + 200);
  const { failures } = await load.stop();
  expect(failures).toEqual([]);

  const events = await client.alerts.events();
  expect(events).toContainEqual(expect.objectContaining({ name: 'replaced', subject: `n${lost}` }));

  // The lost node restarts, and learns that it was replaced.
  await local.start([lost]);
  expect(await cluster.exitOf(lost)).toContain('MEMBER_REMOVED');
});

test('a restart with the same flags does not undo the withdrawal of a spare, but new flags apply', async () => {
  await using cluster = await ProcessCluster.start(3);
  const { local, endpoints } = cluster;
  const directory = temporaryDirectory();
  const nodeFlags = [
    '--dir',
    directory,
    '--join',
    endpoints.join(','),
    '--port',
    String(await local.freePort()),
  ];
  await using client = connect(endpoints, { timeoutMs: TIMEOUT_MS });
  /** Runs the node until it logs the event, and returns the spares. */
  const runUntil = async (event: string, after: string): Promise<unknown> => {
    const node = launch(['node', ...nodeFlags, '--spare', '--after', after]);
    onTestFinished(() => void node.kill('SIGKILL'));
    let log = '';
    node.stderr?.on('data', (data: Buffer) => (log += data.toString()));
    await until(event, () => log.includes(`"event":"${event}"`));
    node.kill('SIGKILL');
    await once(node, 'exit');
    return (await client.spares.list()).spares;
  };
  expect(await runUntil('spare', '1h')).toMatchObject([{ afterMs: 3_600_000 }]);
  await client.spares.withdraw(4);
  expect(await runUntil('spare flags unchanged', '1h')).toEqual([]);
  expect(await runUntil('spare', '2h')).toMatchObject([{ afterMs: 7_200_000 }]);

  // After a start without the flag, the same flags are a change.
  await client.spares.withdraw(4);
  const plain = launch(['node', ...nodeFlags]);
  onTestFinished(() => void plain.kill('SIGKILL'));
  await until('the flags are forgotten', () => !existsSync(join(directory, 'spare.json')));
  plain.kill('SIGKILL');
  await once(plain, 'exit');
  expect(await runUntil('spare', '2h')).toMatchObject([{ afterMs: 7_200_000 }]);
});
