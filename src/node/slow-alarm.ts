import type { Slowness } from '../core/replica/health/slow-node-detector.ts';
import type { NodeId } from '../lib/base/flavor.ts';
import type { Alarm } from '../wire/client-frames.ts';

/** Returns the alarm with which a slow node names itself. */
export function slowAlarm(id: NodeId, slowness: Slowness): Alarm {
  return { code: 'TIMEOUT', kind: 'node-slow', message: `n${id} is slow: ${describeSlowness(slowness)}` };
}

export function describeSlowness({ cause, ms }: Slowness): string {
  const time = `${Math.round(ms)} ms`;
  return {
    disk: `its log writes wait ${time} for the disk`,
    processor: `its process waits ${time} at a time for a processor`,
    link: `its network links add ${time} to a round trip`,
    state: `a write of its state to the disk has been hanging for ${Math.round(ms / 1000)} s`,
  }[cause];
}
