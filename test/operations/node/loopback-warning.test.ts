import { expect, test } from 'vitest';
import type { NodeFlags } from '../../../cli/commands/clusters/node/options.ts';
import { loopbackWarning } from '../../../src/operations/node/loopback-warning.ts';

const TIMES = { dir: 'n1', joinTimeout: 1, tickMs: 20, electionMs: 800, heartbeatMs: 100 };
const warning = (flags: Partial<NodeFlags>): string | undefined => loopbackWarning({ ...TIMES, ...flags });

test('--port warns if the flags name nodes on other hosts', () => {
  const members = ['127.0.0.1:7401', '10.0.0.2:7401'].map((address, at) => ({ id: at + 1, address }));
  expect(warning({ port: 7401, members })).toContain(
    'such as 10.0.0.2:7401, cannot reach this node at 127.0.0.1:7401',
  );
  expect(warning({ port: 7401, join: 'localhost:7402, n2.example:7401' })).toContain('--address HOST:7401');
  expect(warning({ address: '[::1]:7401', members })).toBeDefined();

  expect(
    warning({ port: 7401, members: members.slice(0, 1), join: 'localhost:7402,[::1]:7403' }),
  ).toBeUndefined();
  expect(warning({ port: 7401 })).toBeUndefined();
  expect(warning({ address: '10.0.0.1:7401', members })).toBeUndefined();
  expect(warning({ members })).toBeUndefined();
});
