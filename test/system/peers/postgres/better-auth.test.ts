import type { BetterAuthOptions } from 'better-auth';
import { getMigrations } from 'better-auth/db/migration';
import * as fc from 'fast-check';
import { Pool } from 'pg';
import { expect, test } from 'vitest';
import { kvorumAdapter } from '../../../../src/better-auth/better-auth.ts';
import { senderOf, withoutGenerated } from '../../../better-auth/fixture.ts';
import { clientOf } from '../../../client/fixture.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { cases } from '../../../support/cases.ts';
import { PostgresServer } from './postgres-server.ts';

const user = { additionalFields: { team: { type: 'string', required: false, index: true } } } as const;
const step = fc.record({
  kind: fc.constantFrom('signUp', 'signUp', 'signIn', 'verify', 'forget', 'reset', 'session'),
  email: fc.constantFrom('ann@example.com', 'Ann@Example.com', 'bob@example.com', 'nobody'),
  password: fc.constantFrom('first password', 'first password', 'second password', 'short'),
  name: fc.string(),
  team: fc.constantFrom(undefined, null, '', 'Ünï 😀', 'x'.repeat(2_000)),
});
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

/** Returns the status and the body of each response, with null as absent. */
async function play(database: BetterAuthOptions['database'], mode: object, steps: readonly Step[]) {
  const last = { verify: 'none', reset: 'none', cookie: '' };
  const mail =
    (kind: 'verify' | 'reset') =>
    ({ token }: { token: string }) =>
      Promise.resolve(void (last[kind] = token));
  const send = senderOf({
    database,
    user,
    emailAndPassword: {
      enabled: true,
      sendResetPassword: mail('reset'),
      revokeSessionsOnPasswordReset: true,
      ...mode,
    },
    emailVerification: { sendOnSignUp: true, sendVerificationEmail: mail('verify') },
  });
  const replies = [];
  for (const { kind, email, password, ...more } of steps) {
    const { status, text, cookie } = await {
      signUp: () => send('sign-up/email', { email, password, ...more }),
      signIn: () => send('sign-in/email', { email, password }),
      verify: () => send(`verify-email?token=${last.verify}`),
      forget: () => send('request-password-reset', { email }),
      reset: () => send('reset-password', { token: last.reset, newPassword: password }),
      session: () => send('get-session', undefined, last.cookie),
    }[kind]();
    last.cookie = cookie || last.cookie;
    replies.push({
      kind,
      status,
      body: JSON.parse(withoutGenerated(text), (_, value: unknown) => value ?? undefined),
    });
  }
  return replies;
}

test('sign-ups, sign-ins and resets get the same responses as on PostgreSQL', async () => {
  await using postgres = await PostgresServer.start();
  await using cluster = await InProcessCluster.start(1);
  const client = clientOf([cluster.address(1)]);
  const { PGHOST: host, PGPORT: port, PGUSER: role, PGDATABASE: database } = postgres.env;
  const pool = new Pool({ host, port: Number(port), user: role, database }).on('error', () => undefined);
  await using _ = { [Symbol.asyncDispose]: () => pool.end() };
  await (await getMigrations({ database: pool, user })).runMigrations();
  const succeeded = new Set<string>();
  const modes = fc.constantFrom<object>({}, { requireEmailVerification: true }, { autoSignIn: false });
  const property = fc.property(
    modes,
    fc.array(step, { minLength: 25, maxLength: 40 }),
    async (mode, steps) => {
      await pool.query('TRUNCATE "user", verification CASCADE');
      for (const { name } of await client.collections.list()) await client.collections.drop(name);
      const replies = await play(kvorumAdapter(client), mode, steps);
      expect(replies).toEqual(await play(pool, mode, steps));
      for (const { kind, status } of replies) if (status === 200) succeeded.add(kind);
    },
  );
  await fc.assert(property, { numRuns: cases(90) });
  expect(succeeded.size).toBe(6);
});
