import { expect, test } from 'vitest';
import { serviceRole } from '../../../../cluster/site/site-roles.ts';
import { clientOf } from '../../../client/fixture.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { run } from '../../run-cli.ts';

test("`role add --service` grants what a site's own service has, beside the other flags", async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  const { auth } = clientOf(endpoints);
  const add = (line: string) => run(['role', 'add', ...line.split(' ')], { endpoints });
  const roleOf = async (name: string) => ({
    ...(await auth.roles()).find((role) => role.name === name),
    name: '',
  });
  // The service `auth` must not get the collections of better-auth.
  for (const name of ['search', 'auth']) {
    expect(await add(`${name}-app --service ${name}`)).toMatchObject({ status: 0 });
    await auth.addRole(`site-${name}`, serviceRole(name, [name]));
    expect(await roleOf(`${name}-app`)).toEqual(await roleOf(`site-${name}`));
  }
  await add('wider --service search --read kv:shared/');
  expect((await roleOf('wider')).read).toEqual([...(await roleOf('search-app')).read!, 'kv:shared/']);
});

test.each(['kvorum', 'kvorum-gateway', 'site', 'operator', 'anonymous', 'admin', '', '*', 'a.b', 'a/'])(
  '`role add --service` refuses the name "%s"',
  async (name) => {
    const { status, stderr } = await run(['role', 'add', 'app', '--service', name], {
      endpoints: ['127.0.0.1:1'],
    });
    expect({ status, stderr }).toEqual({ status: 2, stderr: expect.stringContaining('--service') });
  },
);
