import { expect, test } from 'vitest';
import { ticket, tickets } from '../../../../client/collection/fixture.ts';
import { clientOf } from '../../../../client/fixture.ts';
import { GuardedCluster, tokenOf } from '../../../../node/guarded-cluster.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { type Ended, run, start } from '../../../run-cli.ts';

test('an undo works with the permissions that the manual names, and reports a missing one', async () => {
  await using guarded = await GuardedCluster.start(1, { ann: [] });
  const endpoints = [guarded.cluster.address(1)];
  const as = (user: string) => ({ endpoints, env: { KVORUM_TOKEN: tokenOf(user) } });
  const root = clientOf(endpoints, { token: tokenOf('root') });
  const running = start(['backup', 'run', '--continuous', '--to', temporaryDirectory()], as('root'));
  await until('the full backup', () => (running.stdout() + running.stderr()).includes('good:'));
  const documents = root.collection(tickets);
  const { revision } = await documents.upsert(ticket(0));
  await documents.delete('t0');
  const window = `${revision + 1}-${(await root.kv.put('other', '')).revision}`;
  const undo = (): Promise<Ended> =>
    run(['backup', 'undo', '--collection', 'tickets', '--revisions', window, '--yes'], as('ann'));
  const [read, write] = [['cluster:status', 'cluster:backup', 'collection:tickets'], ['collection:tickets']];
  const lacking = [{ read: read.slice(1), write }, { read: read.toSpliced(1, 1), write }, { read }];
  for (const role of lacking) {
    await root.auth.setRole('ann', role);
    expect(await undo()).toMatchObject({ status: 5, stderr: expect.stringContaining('DENIED') });
  }
  await root.auth.setRole('ann', { read, write });
  expect(await undo()).toMatchObject({ status: 0 });
  expect(await documents.get('t0')).toEqual(ticket(0));
  running.process.kill('SIGTERM');
  await running.ended;
});
