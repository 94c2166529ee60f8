import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { OPERATOR_FILE, operatorToken } from '../../../../src/node/auth/login-tokens.ts';
import { OperatorFile } from '../../../../src/node/auth/operator-file.ts';
import { requestSecurely } from '../../../node/test-authority.ts';
import { until } from '../../../support/until.ts';
import { createServerToken } from './callers.ts';
import { DisturbedCluster } from './disturbed-cluster.ts';

test('a node stores each new secret without delay, so that a crash does not bring the old logins back', async () => {
  const cluster = await DisturbedCluster.start(1, { stateWriteTicks: 1e9 });
  const { admin, nodes } = cluster;
  const { state } = nodes.directories.get(1)!;
  const [write, sync] = [vi.spyOn(state, 'write'), vi.spyOn(state, 'sync')];
  const enable = () => admin.auth.setMode('on');
  const changes = [
    () => createServerToken(admin).then(() => admin.auth.setMode('observe')),
    enable,
    () => admin.auth.rotateSecret(),
  ];
  for (const change of changes) {
    const { appliedIndex } = nodes.nodes.get(1)!.status();
    sync.mockClear();
    await change();
    await until('the sync', () => sync.mock.calls.length > 0);
    expect(write.mock.lastCall?.[1].index).toBeGreaterThan(appliedIndex);
  }
});

const secretOf = (number: number) => new Uint8Array(32).fill(number);
const tokenOf = (number: number) => operatorToken(secretOf(number));
const mode = (name: string, number: number) => ({ kind: 'set-mode', mode: name, secret: secretOf(number) });
const rotation = (number: number) => ({ kind: 'rotate-secret', secret: secretOf(number) });

const fileOf = ({ nodes }: DisturbedCluster) => join(nodes.path(1), OPERATOR_FILE);
const tokenIn = (cluster: DisturbedCluster) =>
  existsSync(fileOf(cluster)) && readFileSync(fileOf(cluster), 'utf8').trim();

/** Crashes two nodes whose stored states lack the commands `unstored`, once node 1 has token 9 in its file. */
async function crashAfter(stored: readonly object[], unstored: readonly object[]) {
  const cluster = await DisturbedCluster.start(2);
  await cluster.nodes.untilNumbered();
  const auth = cluster.admin.machine('kvorum-auth');
  await auth.command({ kind: 'put-user', name: 'ann', roles: ['admin'], secret: secretOf(1) });
  await createServerToken(cluster.admin);
  for (const command of stored) await auth.command(command);
  const crash = await cluster.prepareCrash();
  for (const command of unstored) await auth.command(command);
  await cluster.settle();
  await until('the new token in the file', () => tokenIn(cluster) === tokenOf(9));
  await crash();
  const backup = async (token: string) => {
    const request = { ca: cluster.ca, method: 'POST', headers: { authorization: `Bearer ${token}` } };
    return (await requestSecurely(cluster.nodes.address(1), '/backup', request))[0];
  };
  return { cluster, backup };
}

test.each([
  ['`auth enable`', [mode('observe', 2)], [mode('on', 9)]],
  ['a rotation', [mode('on', 1)], [rotation(9)]],
  ['two rotations and a secret that it ignored', [mode('on', 1)], [rotation(2), rotation(9), mode('on', 3)]],
])(
  'a node that crashes before it has stored %s gives no token a backup until it has caught up',
  async (_, stored, unstored) => {
    const { cluster, backup } = await crashAfter(stored, unstored);
    const backups = (...numbers: number[]) => Promise.all(numbers.map((number) => backup(tokenOf(number))));
    await cluster.start(1);
    expect(await backups(1, 2, 3, 9)).toEqual([503, 503, 503, 503]);

    await cluster.heal();
    await cluster.admin.machine('kvorum-auth').command(rotation(10));
    await until('the next token in the file', () => tokenIn(cluster) === tokenOf(10));
    expect(await backups(1, 2, 3, 9)).not.toContain(200);
    expect(await backups(10)).toEqual([200]);
  },
);

test('without authentication, a crashed node gives no backup or audit log until it has caught up', async () => {
  const cluster = await DisturbedCluster.start(2);
  await cluster.nodes.untilNumbered();
  const crash = await cluster.prepareCrash();
  await cluster.admin.kv.put('acknowledged', 'x');
  await cluster.settle();
  await crash();
  await cluster.start(1);
  const statusOf = async (method: string, path: string) =>
    (await requestSecurely(cluster.nodes.address(1), path, { ca: cluster.ca, method }))[0];
  const statuses = () =>
    Promise.all([statusOf('POST', '/backup'), statusOf('POST', '/backup/log'), statusOf('GET', '/audit')]);
  expect(await statuses()).toEqual([503, 503, 503]);
  expect(await statusOf('GET', '/status')).toBe(200);
  await cluster.heal();
  await until('the backup', async () => (await statuses()).every((status) => status === 200));
});

test('a node that gets a new secret in a snapshot replaces its token only once that snapshot is stored', async () => {
  const cluster = await DisturbedCluster.start(3, {
    logEntriesMax: 20,
    logEntriesKept: 2,
    stateWriteTicks: 10,
  });
  await cluster.nodes.untilNumbered();
  await createServerToken(cluster.admin);
  const auth = cluster.admin.machine('kvorum-auth');
  await auth.command(mode('on', 1));
  await until('the first token in the file', () => tokenIn(cluster) === tokenOf(1));
  await cluster.stop(1);
  await auth.command(rotation(2));
  for (let count = 0; count < 200; count++) await cluster.admin.kv.put(`filler/${count}`, 'x');
  using follow = vi.spyOn(OperatorFile.prototype, 'follow');
  cluster.blockReplacement(1);
  await cluster.start(1);
  await until('the snapshot', () => cluster.nodes.events.some(({ event }) => event === 'snapshot installed'));
  await Promise.all(follow.mock.results.map(({ value }) => value));
  expect(tokenIn(cluster)).toBe(tokenOf(1));
  await cluster.heal();
  await until('the new token in the file', () => tokenIn(cluster) === tokenOf(2));
});
