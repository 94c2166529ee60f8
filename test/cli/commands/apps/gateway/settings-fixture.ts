import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Client } from '../../../../../src/client/client.ts';
import { setUp } from '../../../../client/fixture.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { runAtTerminal } from '../../../at-terminal.ts';
import { type Ended, run } from '../../../run-cli.ts';

/** A cluster, and a configuration file to apply to it. */
export interface SettingsFixture {
  readonly client: Client;
  /** Runs a `kvorum gateway` command. */
  readonly gateway: (...args: readonly string[]) => Promise<Ended>;
  /** Runs a `kvorum gateway` command in a simulated terminal, where the user types `typed`. */
  readonly atTerminal: (typed: string, ...args: readonly string[]) => Promise<Ended>;
  /** Writes the configuration file, and returns its path. */
  readonly write: (text: string) => Promise<string>;
}

export async function createSettingsFixture(): Promise<SettingsFixture> {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const directory = temporaryDirectory();
  await until('the version of this release', async () => {
    const { clusterVersion, protocol } = await client.status(endpoints[0]!);
    return clusterVersion === protocol;
  });
  const file = join(directory, 'gateway.yaml');
  return {
    client,
    gateway: (...args) => run(['gateway', ...args], { endpoints }),
    atTerminal: (typed, ...args) => runAtTerminal(['gateway', ...args], typed, { endpoints }),
    write: async (text) => {
      await writeFile(file, text);
      return file;
    },
  };
}
