import { expect, test } from 'vitest';
import { clientOf } from '../../../client/fixture.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { run } from '../../run-cli.ts';

test('operators can set, show and remove the quotas of users and roles', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  const client = clientOf(endpoints);
  await client.auth.addRole('clerk', {});
  const quota = (...words: string[]): ReturnType<typeof run> => run(['quota', ...words], { endpoints });
  const set = await Promise.all([
    quota('user', 'anonymous', '--requests', '500/s'),
    quota('role', 'clerk', '--requests', '2000', '--json'),
  ]);
  expect(set).toMatchObject([
    { status: 0, stdout: '' },
    { status: 0, stdout: expect.stringContaining('2000') },
  ]);
  expect(await quota('user', 'bob', '--requests', '5')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('there is no user bob'),
  });
  const { stdout } = await quota('list');
  expect(stdout).toMatch(/^OF +NAME +REQUESTS\n/);
  expect(stdout).toMatch(/^user +anonymous +500\/s$/m);
  expect(stdout).toMatch(/^role +clerk +2000\/s$/m);
  expect(await quota('delete', '--role', 'clerk')).toMatchObject({ status: 0 });
  expect((await client.quotas.list()).requests).toEqual([{ of: 'user', name: 'anonymous', perSecond: 500 }]);
});
