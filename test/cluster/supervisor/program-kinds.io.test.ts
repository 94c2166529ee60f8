import { expect, test } from 'vitest';
import { UNIT } from '../../../cluster/site/site-files.ts';
import {
  PROGRAM_KINDS,
  type ProgramKind,
  STOP_TIMEOUT_MS,
  stopInOrder,
} from '../../../cluster/supervisor/program-kinds.ts';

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
    'consul',
    'etcd',
    'api',
    'backups',
    'node',
  ]);
});

const stagesFrom = (kind: ProgramKind): number =>
  1 + Math.max(0, ...PROGRAM_KINDS[kind].needs.map(stagesFrom));

test('systemd waits for all stages of a shutdown, and leaves a process without memory to the supervisor', () => {
  const stages = Math.max(...(Object.keys(PROGRAM_KINDS) as ProgramKind[]).map(stagesFrom));
  expect(Number(/TimeoutStopSec=(\d+)/.exec(UNIT)?.[1]) * 1_000).toBeGreaterThan(stages * STOP_TIMEOUT_MS);
  expect(UNIT).toContain('OOMPolicy=continue');
});
