import { expect, onTestFinished, test } from 'vitest';
import { type AccessState, followAccessChanges } from '../../../src/client/auth/follow-access-changes.ts';
import { isDeniedByNode } from '../../../src/client/connections/refused-client.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { startSecured } from '../../node/secured-cluster.ts';
import { TestAuthority } from '../../node/test-authority.ts';
import { until } from '../../support/until.ts';
import { clientOf } from '../fixture.ts';

test("a node's untrusted certificate is no refusal of a server's credentials, but the server's own is", async () => {
  using authority = new TestAuthority();
  using other = new TestAuthority('other');
  await using cluster = await startSecured(authority, 1);
  const isRefused = (tls: object) =>
    clientOf([cluster.address(1)], { tls })
      .auth.mode()
      .catch(isDeniedByNode);
  expect(await isRefused({ ca: other.pair.cert })).toBe(false);
  expect(await isRefused({ ca: authority.pair.cert, ...other.user('ann') })).toBe(true);
});

test("a token's expiry is a change, but new users, grants, tokens and keys are none", async () => {
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  const [states, stop] = [[] as AccessState[], new AbortController()];
  onTestFinished(() => stop.abort());
  void followAccessChanges(client, stop.signal, {
    onState: (state) => states.push(state),
    onDenied: ({ message }) => expect.fail(message),
  });
  await until('the current protocol', () => states.at(-1)?.changedRevision === 0);
  await client.auth.addUser('ann');
  await client.auth.grant('ann', 'service');
  await client.auth.createToken('ann');
  await client.kv.put('a', '1');
  const count = states.length;
  expect(await until('a later poll', () => states[count + 1])).toMatchObject({
    changedRevision: 0,
    hasChanged: false,
  });
  await client.auth.createToken('ann', { ttlMs: 1_000 });
  await until('the expiry', () => states.slice(count).some(({ hasChanged }) => hasChanged));
});
