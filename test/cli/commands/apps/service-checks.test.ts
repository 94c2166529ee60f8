import { expect, test } from 'vitest';
import { checkRows } from '../../../../cli/commands/apps/service/list.ts';
import type { ServiceInstance } from '../../../../src/core/machine/features/registry/registry-types.ts';

const INSTANCE: ServiceInstance = {
  service: 'api',
  id: 'one-api-1',
  address: '10.0.0.7',
  port: 80,
  tags: [],
  meta: {},
  ttlMs: 15_000,
  deregisterAfterMs: 60_000,
  status: 'critical',
  host: 'one',
  hostId: 'api',
  registerRevision: 1,
  modRevision: 1,
};

test('the checks of an instance show when its agent is down', () => {
  const check = { id: 'service:api', name: 'service:api', status: 'passing', output: 'fine\n' } as const;
  expect(checkRows({ ...INSTANCE, checks: [check] })).toEqual([
    ['api', 'one', '-', 'critical', 'the agent of its host is down'],
    ['api', 'one', 'service:api', 'passing', 'fine'],
  ]);
  const failing = { ...check, status: 'critical' } as const;
  expect(checkRows({ ...INSTANCE, checks: [failing] })).toEqual([
    ['api', 'one', 'service:api', 'critical', 'fine'],
  ]);
  expect(checkRows({ ...INSTANCE, status: 'passing' })).toEqual([['api', 'one', '-', 'passing', '']]);
});
