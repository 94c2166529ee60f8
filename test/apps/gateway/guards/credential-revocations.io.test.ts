import { expect, onTestFinished, test, vi } from 'vitest';
import { CredentialRevocations } from '../../../../src/apps/gateway/guards/credential-revocations.ts';
import { setUp } from '../../../client/fixture.ts';
import { until } from '../../../support/until.ts';

test('open streams cause lookups only after missed events, and outlive the expiry of their session', async () => {
  const { client } = await setUp(1);
  const { users } = client.shop;
  await users.register({ name: 'ada', email: 'ada@example.org', password: 'p' });
  const { token } = Object(await users.startSession({ name: 'ada', password: 'p' }));
  const lookUp = vi.spyOn(users, 'session');
  const revocations = new CredentialRevocations(client, () => true);
  onTestFinished(() => revocations.close());
  const closed = new Set<string>();
  const [, expired, revoked] = ['valid', 'expired', 'revoked', 'missed'].map((name, sessionId) => {
    const session = {
      sessionId,
      token: name === 'valid' ? token : name,
      expiresWallMs: name === 'expired' ? Date.now() : Infinity,
    };
    revocations.watch({ kind: 'session', ...session, checkedMs: 0 }, () => void closed.add(name));
    return session;
  });
  for (const session of [expired!, revoked!]) revocations.onEnded(session);
  await until('the revocation', () => closed.size > 0);
  expect([[...closed], lookUp.mock.calls.length]).toEqual([['revoked'], 0]);
  revocations.onMissed();
  await until('the missed revocation', () => closed.has('missed'));
  expect([[...closed], lookUp.mock.calls.length]).toEqual([['revoked', 'missed'], 3]);
});
