import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { expectKind } from '../../../src/client/machine-client.ts';
import { run } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { RELEASES } from './releases.ts';
import { startRelease } from './upgrade-steps.ts';

const ANN = { user: 'ann', password: 'correct horse' };

test("the last release's nodes pass the check that precedes a client's credentials", async () => {
  await using cluster = await ProcessCluster.create(3);
  await startRelease(cluster, RELEASES.at(-1)!.commit);
  const [first = '', ...learned] = cluster.endpoints;
  await using open = connect(first, { timeoutMs: 60_000 });
  await open.auth.addUser(ANN.user, { password: ANN.password, roles: ['admin'] });
  const { token } = expectKind(await open.auth.createToken(ANN.user), 'token');
  await using client = connect(first, { token, timeoutMs: 60_000 });
  await client.ready();
  for (const mode of ['off', 'on'] as const) {
    await client.auth.setMode(mode);
    for (const address of learned)
      await until(`${address} to know the number`, () =>
        client.channel.pingNode?.(address, {}).catch(() => false),
      );
  }
  const env = { XDG_CONFIG_HOME: temporaryDirectory(), KVORUM_PASSWORD: ANN.password };
  const options = { env, cwd: temporaryDirectory() };
  expect(await run(['login', 'ann', '--endpoints', first], options)).toMatchObject({ status: 0 });
  expect(await run(['put', 'a', '1'], options)).toMatchObject({ status: 0 });
});
