import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { holderFingerprint, isIssuedBefore } from '../../../../../src/lib/base/certificate-revocation.ts';
import { PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { PROTOCOL_19, PROTOCOL_21 } from '../../../../support/protocols.ts';
import { Store } from '../../store.ts';

const hash = new Uint8Array(32).fill(1);

function setUp(raiseTo: number) {
  const store = new Store(builtInMachines());
  store.tick({ raiseTo });
  const run = (body: object) => Object(store.run('kvorum-auth', body));
  const ask = (body: object) => Object(store.ask('kvorum-auth', body));
  let id = 0;
  const steps = {
    map(user: string) {
      run({ kind: 'put-user', name: user });
      id = run({ kind: 'add-token', user, hash, certificate: true, ttlMs: 1_000 }).id ?? id;
    },
    revoke: (user: string) => run({ kind: 'end-certificates', user }),
    disable: (name: string) => run({ kind: 'put-user', name, active: false }),
    deleteUser: (name: string) => run({ kind: 'delete-user', name }),
    deleteMapping: () => run({ kind: 'end-token', id }),
    expire() {
      store.timeMs += 2_000;
      store.tick();
    },
  };
  const status = (madeMs = 0) =>
    ask({ kind: 'certificates', certificates: [{ subjectHash: hash, madeMs }] }).statuses[0];
  return { store, steps, status, ask };
}

test('only a new mapping admits a refused certificate, and the list of revocations agrees', async () => {
  const step = fc.constantFrom('map', 'revoke', 'disable', 'deleteUser', 'deleteMapping', 'expire');
  await fc.assert(
    fc.property(fc.array(fc.tuple(step, fc.constantFrom('ann', 'bob'))), (program) => {
      const { steps, status, ask } = setUp(PROTOCOL_VERSION);
      const isRefused = ({ user, isRevoked } = status()) =>
        isRevoked || (user !== undefined && !ask({ kind: 'read-user', name: user }).user.active);
      steps.map('ann');
      for (const [name, user] of program) {
        const mustBeRefused =
          (isRefused() && name !== 'map') || (name === 'deleteUser' && status().user === user);
        const mustBeValid = !isRefused() && (name === 'deleteMapping' || name === 'expire');
        steps[name](user);
        expect([mustBeRefused && !isRefused(), mustBeValid && isRefused()]).toEqual([false, false]);
        const list = new Map<string, number>(ask({ kind: 'revocations' }).revocations);
        expect(isIssuedBefore(0, list.get(holderFingerprint('\x01'.repeat(32))))).toBe(status().isRevoked);
      }
    }),
  );
});

test.each([
  [PROTOCOL_19, false],
  [PROTOCOL_VERSION, true],
])(
  "at version %i, a deleted user's renewed certificate is revoked until it is mapped again: %s",
  (version, isRevoked) => {
    const { steps, status } = setUp(version);
    steps.map('ann');
    steps.deleteUser('ann');
    expect(status(2e12)).toEqual({ isRevoked });
    steps.map('bob');
    expect(status()).toEqual({ user: 'bob', isRevoked: false });
  },
);

test.each([
  [PROTOCOL_21, false],
  [PROTOCOL_VERSION, true],
])('at version %i, a deletion revokes the certificates of its own second: %s', (version, isRevoked) => {
  const { store, steps, ask } = setUp(version);
  const status = (madeMs: number) =>
    ask({ kind: 'certificates', certificates: [{ user: 'ann', subjectHash: new Uint8Array(32), madeMs }] })
      .statuses[0].isRevoked;
  steps.map('ann');
  store.timeMs += 5_500 - ((store.aheadMs + store.timeMs) % 1_000);
  const secondMs = store.aheadMs + store.timeMs - 500;
  steps.deleteUser('ann');
  steps.revoke('ann');
  expect([status(secondMs - 1_000), status(secondMs), status(secondMs + 1_000)]).toEqual([
    true,
    isRevoked,
    false,
  ]);
});
