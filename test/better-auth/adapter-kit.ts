import * as kit from '@better-auth/test-utils/adapter';
import { afterAll, beforeAll, vi } from 'vitest';
import { kvorumAdapter } from '../../src/better-auth/better-auth.ts';
import type { Client } from '../../src/client/client.ts';

/** Registers all suites of better-auth's adapter test kit. */
export async function runAdapterKit(client: Client): Promise<void> {
  // The kit logs each of its steps.
  beforeAll(() => void vi.spyOn(console, 'log').mockImplementation(() => undefined));
  afterAll(() => void vi.restoreAllMocks());
  // It also changes the time zone, and does not restore an unset one.
  beforeAll(() => void vi.stubEnv('TZ', process.env['TZ']));
  afterAll(() => void vi.unstubAllEnvs());
  const { execute } = await kit.testAdapter({
    adapter: () => kvorumAdapter(client),
    // The kit expects an empty database of the new schema.
    runMigrations: async () => {
      for (const { name } of await client.collections.list()) await client.collections.drop(name);
    },
    tests: [
      kit.normalTestSuite(),
      kit.transactionsTestSuite(),
      kit.authFlowTestSuite(),
      kit.numberIdTestSuite(),
      kit.joinsTestSuite(),
      kit.uuidTestSuite(),
      kit.caseInsensitiveTestSuite(),
    ],
  });
  execute();
}
