import { expect, test } from 'vitest';
import { bootstrapConfiguration, type Configuration } from '../../../src/core/raft/configuration.ts';
import { POLL_INTERVAL_MS, PeerMonitor } from '../../../src/node/peers/peer-monitor.ts';
import type { PeerLinkLatencies } from '../../../src/node/transport/peer-links.ts';
import { until } from '../../support/until.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

const THREE = bootstrapConfiguration(
  [1, 2, 3].map((id) => ({ id, address: `10.0.0.${id}:7401`, incarnation: '' })),
);
const LIMITS = { self: 1, address: '10.0.0.1:7401', memberSilentMs: 180_000, leaderSlowMs: 20 };

type Links = Readonly<Record<number, readonly [roundTripMs: number, majorityMs?: number]>>;

/** Polls the same links for a while. Returns the alarms. */
function pollFor(
  watch: PeerMonitor,
  seconds: number,
  links: Links,
  members: Configuration = THREE,
): string[] {
  const times = Object.entries(links).map(([id, [roundTripMs, majorityMs]]): [number, PeerLinkLatencies] => [
    Number(id),
    { roundTripMs, majorityMs },
  ]);
  for (let at = 0; at < (seconds * 1_000) / POLL_INTERVAL_MS; at++) watch.poll(members, new Map(times));
  return watch.alarmsWithout(new Set()).map(({ code, message }) => `${code}: ${message}`);
}

test('a member that does not respond for three minutes raises an alarm, until it responds', () => {
  const watch = new PeerMonitor(LIMITS);
  expect(pollFor(watch, 179, { 2: [1, 1] })).toEqual([]);
  expect(pollFor(watch, 121, { 2: [1, 1] })).toEqual([
    'UNREACHABLE: node 3 at 10.0.0.3:7401 has not responded for 5 min: start it, or if it is lost, start a new ' +
      'node with `npx kvorum node --join 10.0.0.1:7401 --replace 3`',
  ]);
  expect(pollFor(watch, 1, { 2: [1, 1], 3: [1, 1] })).toEqual([]);
});

test('a rolling restart raises no alarm', () => {
  const watch = new PeerMonitor(LIMITS);
  for (let round = 0; round < 5; round++) {
    expect(pollFor(watch, 100, { 2: [1, 1] })).toEqual([]);
    expect(pollFor(watch, 100, { 3: [1, 1] })).toEqual([]);
  }
});

test('the alarm for a lost learner advises removing it', () => {
  const learning = { ...THREE, voters: [1, 2], learners: [3] };
  const [alarm] = pollFor(new PeerMonitor(LIMITS), 180, { 2: [1, 1] }, learning);
  expect(alarm).toContain('npx kvorum member remove 3');
});

test('a learner knows its round trip to the voters, but reports none to its peers', () => {
  const watch = new PeerMonitor(LIMITS);
  pollFor(watch, 1, { 2: [100], 3: [104] }, { ...THREE, voters: [2, 3], learners: [1] });
  expect([watch.roundTripMs, watch.majorityMs]).toEqual([104, undefined]);
});

test('a leader behind a slow link names the node that should lead', () => {
  const watch = new PeerMonitor(LIMITS);
  const slow: Links = { 2: [100, 1.2], 3: [104, 1.3] };
  expect(pollFor(watch, 59, slow)).toEqual([]);
  expect(pollFor(watch, 1, slow)).toEqual([
    'TIMEOUT: the leader has a slow link: it reaches a majority in 100 ms, and node 2 would in 1 ms: ' +
      '`npx kvorum leader transfer 2`',
  ]);
});

test('slow links raise no alarm if no other node has faster ones', () => {
  // All members are far apart.
  expect(pollFor(new PeerMonitor(LIMITS), 600, { 2: [100, 95], 3: [104, 96] })).toEqual([]);
  // One member is far away, and the leader is not.
  expect(pollFor(new PeerMonitor(LIMITS), 600, { 2: [1, 1], 3: [104, 100] })).toEqual([]);
  // The peers have not reported their latency yet.
  expect(pollFor(new PeerMonitor(LIMITS), 600, { 2: [100], 3: [104] })).toEqual([]);
});

test('the leader reports a dead member in its status and its metrics', async () => {
  await using cluster = await InProcessCluster.start(3, { memberSilentMs: 1 });
  const dead = ((await cluster.leader()) % 3) + 1;
  await cluster.stop(dead);
  const [alarm] = await until('an alarm', async () => {
    const { alarms } = cluster.nodes.get(await cluster.leader())!.status();
    return alarms.some(({ message }) => message.startsWith(`node ${dead} at`)) ? alarms : undefined;
  });
  expect(alarm?.code).toBe('UNREACHABLE');
  const metrics = await fetch(`http://${cluster.address(await cluster.leader())}/metrics`);
  const text = await metrics.text();
  expect(text).toContain('kvorum_alarms{code="UNREACHABLE"} 1');
  expect(text).toContain('kvorum_alarms_by_kind{kind="node-unreachable"} 1');
});
