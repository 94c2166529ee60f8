import { expect, test } from 'vitest';
import { encodeConfiguration } from '../../../../src/core/raft/configuration-codec.ts';
import {
  applyChange,
  bootstrapConfiguration,
  type Configuration,
} from '../../../../src/core/raft/configuration.ts';
import type { Input } from '../../../../src/core/replica/shared/input.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { SpareReplacementChecker } from '../../../../src/testing/simulation/monitors/spare-replacement-checker.ts';
import { Coverage } from '../../../../src/testing/simulation/reports/coverage.ts';
import { raft, turn, write } from '../properties/synthetic.ts';

const member = (id: NodeId): { id: NodeId; address: string; incarnation: string } => ({
  id,
  address: `node-${id}`,
  incarnation: '',
});
const THREE = changed(bootstrapConfiguration([1, 2, 3].map(member)), [
  { kind: 'add-learner', member: member(4) },
]);

function changed(
  before: Configuration,
  changes: Parameters<typeof applyChange>[1]['changes'],
): Configuration {
  return applyChange(before, { changes, transition: 'auto' }) as Configuration;
}

/**
 * Gives leader 1 a response from node 3, and returns a function that makes it change the members automatically after
 * `afterMs`.
 */
function change(changes: Parameters<typeof applyChange>[1]['changes'], afterMs: number): () => void {
  const checker = new SpareReplacementChecker(new Coverage());
  const leader = raft(1, { role: 'leader', configuration: THREE });
  const message = { kind: 'heartbeat-response', from: 3, to: 1, term: 1, readRound: 0, sentMs: 0 };
  checker.turned(turn(leader, { inputs: [{ kind: 'message', message } as Input] }));
  const data = encodeConfiguration(changed(THREE, changes));
  const output = { write: write({ entries: [{ index: 1, term: 1, kind: 'configuration', data }] }) };
  return () => checker.turned(turn(leader, { output, nowMs: afterMs }));
}

test('a leader that replaces a voter too soon after its last response is detected', () => {
  const changes = [{ kind: 'promote', id: 4 } as const, { kind: 'remove', id: 3 } as const];
  expect(change(changes, 4_999)).toThrow('node 1 replaces node 3, which it heard 4999 ms ago');
  expect(change(changes, 5_000)).not.toThrow();
});

test('a leader that removes an unresponsive voter without replacing it is detected', () => {
  expect(change([{ kind: 'remove', id: 3 }], 60_000)).toThrow('node 1 automatically replaces 3 with');
});
