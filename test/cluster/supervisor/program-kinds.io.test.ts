import { expect, test } from 'vitest';
import { PROGRAM_KINDS, type ProgramKind, stopInOrder } from '../../../cluster/supervisor/program-kinds.ts';

test('processes are stopped before the processes that they depend on', async () => {
  const kinds = Object.keys(PROGRAM_KINDS) as ProgramKind[];
  const stopped: ProgramKind[] = [];
  await stopInOrder(kinds.map((kind) => ({ kind, stop: async () => void stopped.push(kind) })));
  expect(stopped).toEqual([
    'gateway',
    'alerts',
    'dashboard',
    'service',
    'shop',
    'backups',
    'consul',
    'etcd',
    'api',
    'node',
  ]);
});
