import { expect, onTestFinished, test, vi } from 'vitest';
import { hashPassword } from '../../../src/lib/passwords/password.ts';
import { PasswordChecks } from '../../../src/node/auth/password-checks.ts';

test('a right password is hashed again only 10 s after its last use, and a wrong one 10 s after its hash', async () => {
  const stored = await hashPassword('right');
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const checks = new PasswordChecks();
  const isHashedAfter = async (password: string, pauseMs: number): Promise<boolean> => {
    vi.advanceTimersByTime(pauseMs);
    let isHashed = false;
    const observed = {
      ...stored,
      get salt() {
        isHashed = true;
        return stored.salt;
      },
    };
    await checks.check('ann', password, observed);
    return isHashed;
  };
  const hashed = { right: [] as boolean[], wrong: [] as boolean[] };
  for (const [password, results] of Object.entries(hashed))
    for (const pauseMs of [0, 6_000, 6_000, 11_000]) results.push(await isHashedAfter(password, pauseMs));
  expect(hashed).toEqual({ right: [true, false, false, true], wrong: [true, false, true, true] });
});
