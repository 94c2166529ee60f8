import { expect, test } from 'vitest';
import type { QueueCommand } from '../../../../../src/core/machine/features/queue/queue-types.ts';
import { queue } from '../../../../../src/core/machine/features/queue/queue.ts';
import type { VersionedAt } from '../../../../../src/core/machine/framework/machine.ts';
import { RecordTree } from '../../../../../src/core/records/record-tree.ts';
import { PROTOCOL_VERSION } from '../../../../../src/lib/base/version.ts';

test('a run of five steps takes at most 140 record operations', () => {
  const operations: string[] = [];
  const records = new Proxy(new RecordTree().space(queue.name), {
    get:
      (space, name: string) =>
      (key: string, ...rest: unknown[]) => {
        operations.push(`${name} ${key.startsWith('W') ? `W${key.charAt(11)}` : key.charAt(0)}`);
        return Reflect.get(space, name).call(space, key, ...rest);
      },
  });
  const at = {
    index: 1,
    term: 1,
    revision: 1,
    timeMs: 1,
    wallMs: 1,
    clusterVersion: PROTOCOL_VERSION,
  } as VersionedAt;
  const apply = (command: object) => queue.apply(records, { queue: 'q', ...command } as QueueCommand, at);
  const value = Uint8Array.of(49);
  apply({ kind: 'send', body: value, workflow: { seed: 's' } });
  apply({ kind: 'receive', max: 1, finishMs: 1_000, workflow: { version: 1 } });
  for (const after of [undefined, 0, 1, 2, 3, 4]) {
    const next =
      after === 4
        ? { end: { result: value } }
        : { made: [{ kind: 'step', name: `after ${after}` }], begins: true };
    const report = after === undefined ? undefined : { call: after, value };
    apply({ kind: 'turn', id: 1, receipt: 1, epoch: 0, report, turn: { version: 1, after }, ...next });
  }
  expect(operations).toContain('put R');
  expect(operations.length, `operations:\n${operations.join('\n')}`).toBeLessThanOrEqual(140);
});
