import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { launch } from './command.ts';

test('a node waits for its network address, reports this, and stops on SIGTERM', async () => {
  const directory = temporaryDirectory();
  // No host has this address, which is reserved for documentation (RFC 5737).
  const address = '192.0.2.1:7401';
  const node = launch([
    'node',
    '--id',
    '1',
    '--cluster-id',
    'late',
    '--members',
    `1=${address}`,
    '--trusted-network',
    '--dir',
    directory,
  ]);
  const ended = once(node, 'exit');
  try {
    for await (const line of createInterface({ input: node.stderr! })) {
      if (!line.includes('waiting for its address')) continue;
      expect(line).toContain('KVORUM_LISTEN=0.0.0.0:');
      break;
    }
    node.kill('SIGTERM');
    expect(await ended).toEqual([0, null]);
  } finally {
    node.kill('SIGKILL');
    await ended;
  }
});
