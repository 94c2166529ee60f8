/** Probes travel as WebSocket pings, which the peer echoes without a turn of its replica. */

import type { Probe } from '../../core/replica/health/probed-peer.ts';

const PROBE = /^probe( (\d{1,16}|Infinity)){5} [01]$/;

export function encodeProbe({ sentMs, waitMs, roundTripMs, quorumMs, cooldownMs, isUnfit }: Probe): string {
  return `probe ${[sentMs, waitMs, roundTripMs, quorumMs, cooldownMs, Number(isUnfit)].map(Math.round).join(' ')}`;
}

/** Returns undefined for any other ping or pong. */
export function decodeProbe(data: Buffer): Probe | undefined {
  const text = data.toString('latin1');
  if (!PROBE.test(text)) return undefined;
  const [, sentMs = 0, waitMs = 0, roundTripMs = 0, quorumMs = 0, cooldownMs = 0, unfit] = text
    .split(' ')
    .map(Number);
  return { sentMs, waitMs, roundTripMs, quorumMs, cooldownMs, isUnfit: unfit === 1 };
}
