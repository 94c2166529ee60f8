/** Membership commands: their confirmation prompts, and the forms of node names that they accept. */

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { describeRisk } from '../../../../cli/commands/clusters/member/change-voters.ts';
import { nodesNamed, parseNode } from '../../../../cli/input/node-name.ts';
import { connect } from '../../../../src/client/client.ts';
import { present } from '../../../../src/lib/base/assert.ts';
import type { MemberReport } from '../../../../src/wire/admin-frames.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { createSecured } from '../../../node/secured-cluster.ts';
import { TestAuthority } from '../../../node/test-authority.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { runAtTerminal } from '../../at-terminal.ts';
import { run } from '../../run-cli.ts';

const NODES = [
  { id: 1, address: 'kv1.example.org:7401' },
  { id: 2, address: '10.0.0.2:7401' },
  { id: 3, address: '[::1]:7401' },
  { id: 4, address: '[::1]:7402' },
];

test.each([
  ['2', [2]],
  ['n2', [2]],
  ['N2', [2]],
  ['10.0.0.2:7401', [2]],
  ['10.0.0.2', [2]],
  ['KV1.example.org', [1]],
  ['[::1]:7402', [4]],
  ['[::1]', [3, 4]],
  ['10.0.0.2:1', []],
  ['7', []],
])('%s names the nodes %j', (text, ids) => {
  expect(nodesNamed(parseNode(text), NODES).map(({ id }) => id)).toEqual(ids);
});

test.each(['', '0', 'n0', 'a b', 'http://kv1'])('%j is not a valid node name', (text) => {
  expect(() => parseNode(text)).toThrow('It must be a node');
});

/** Returns voters, of which the first `unresponsiveCount` do not respond. */
function voters(count: number, unresponsiveCount = 0): readonly MemberReport[] {
  return Array.from({ length: count }, (_, at) => ({
    id: at + 1,
    address: `h:${at + 1}`,
    incarnation: 'i',
    role: 'voter',
    progress: {
      state: 'replicate',
      matchIndex: 1,
      recentlyActive: at >= unresponsiveCount,
      entriesBehind: 0,
      bytesBehind: 0,
      snapshotPercent: undefined,
    },
  }));
}

test('a change of the voters reports how many failures the cluster tolerates', () => {
  const learner = { ...present(voters(4)[3], 'there are four'), role: 'learner' } as const;
  expect(describeRisk(voters(3), { removed: 3 })).toContain('1 before, 0 afterwards');
  expect(describeRisk(voters(5, 1), { removed: 1 })).toContain('1 before, 1 afterwards');
  expect(describeRisk(voters(3, 1), { removed: 1, promoted: 'new' })).toContain('0 before, 1 afterwards');
  expect(describeRisk([...voters(3), learner], { promoted: 4 })).toContain('1 before, 1 afterwards');
});

test('removing a member needs confirmation in a terminal, but not in a script', async () => {
  await using cluster = await InProcessCluster.start(3);
  const leader = await cluster.leader();
  const endpoints = cluster.members.map(({ address }) => address);
  const [first, second] = cluster.members.filter(({ id }) => id !== leader);
  const remove = ['member', 'remove', first?.address ?? ''];
  const risk = 'Node failures that the cluster tolerates: 1 before, 0 afterwards.';
  await using client = connect(endpoints);
  const ids = async (): Promise<readonly number[]> =>
    (await client.members.list()).members.map((member) => member.id);
  const [no, none, shown] = await Promise.all([
    runAtTerminal(remove, 'n\n', { endpoints }),
    runAtTerminal(remove, '', { endpoints }),
    run([...remove, '--dry-run'], { endpoints }),
  ]);
  const [promote, replace] = await Promise.all([
    runAtTerminal(['member', 'promote', 'n2'], 'n\n', { endpoints }),
    runAtTerminal(['member', 'replace', 'n2', 'n4'], '', { endpoints }),
  ]);
  expect(promote).toMatchObject({ status: 1, stderr: expect.stringContaining('Promote node 2 to voter?') });
  expect(replace).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('Replace node 2 with node 4?'),
  });
  for (const refused of [no, none]) {
    expect(refused).toMatchObject({ status: 1, stderr: expect.stringContaining(`permanently\n  ${risk}\n`) });
    expect(refused.stderr).toContain(`Permanently remove node ${first?.id}? [y/N]`);
  }
  expect(shown).toMatchObject({ status: 0, stdout: expect.stringContaining(risk) });
  expect(await ids()).toEqual([1, 2, 3]);
  const agreed = await runAtTerminal(remove, 'y\n', { endpoints });
  expect(agreed).toMatchObject({ status: 0, stderr: expect.stringContaining(`removed node ${first?.id}\n`) });
  const script = await run(['member', 'rm', `n${second?.id}`], { endpoints });
  expect(script).toMatchObject({ status: 0, stdout: '' });
  expect(script.stderr).toContain(
    `removed node ${second?.id}\nNode failures that the cluster tolerates: 0 before, 0 afterwards.\n`,
  );
  expect(await ids()).toEqual([leader]);
});

test('every command accepts an address as a node name', async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  const endpoints = cluster.members.map(({ address }) => address);
  const [address = ''] = endpoints;
  await using client = connect(endpoints);
  await client.kv.put('a', '1');
  const [read, status, unready, hold, unknown] = await Promise.all([
    run(['get', 'a', '--from', address], { endpoints }),
    run(['status', '127.0.0.1'], { endpoints }),
    run(['why', 'unready', address], { endpoints }),
    run(['member', 'hold', address, '--for', '1h'], { endpoints }),
    run(['leader', 'transfer', '127.0.0.1:1'], { endpoints }),
  ]);
  expect(read).toMatchObject({ status: 0, stdout: '1' });
  expect(status.stdout).toMatch(/\nn1 /);
  expect(unready.stdout).toMatch(/^n1 is ready/);
  expect(hold.stderr).toMatch(
    /node 1 is in maintenance mode, and raises no alarms, until \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ; /,
  );
  expect(unknown).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(`Name one of n1 at ${address}.`),
  });
  const release = await run(['member', 'release', address], { endpoints });
  expect(release.stderr).toContain('node 1 has left maintenance mode, and raises alarms again\n');
});

test('a hanging node does not prevent an invitation through the other nodes', async () => {
  using authority = new TestAuthority();
  await using cluster = await createSecured(authority, 3);
  const caKey = authority.keyFile();
  await Promise.all(
    cluster.members.map(({ id }) =>
      cluster.startNode(id, { tls: { ...authority.node(id, 'require'), caKey } }),
    ),
  );
  await cluster.leader();
  await cluster.stop(1);
  // This server accepts connections, but never responds.
  const hanging = createServer((socket) => socket.on('error', () => undefined)).listen(
    Number(cluster.address(1).split(':')[1]),
    '127.0.0.1',
  );
  await once(hanging, 'listening');
  onTestFinished(() => void hanging.close());
  const directory = temporaryDirectory();
  writeFileSync(join(directory, 'ca.pem'), authority.pair.cert);
  const endpoints = cluster.members.map(({ address }) => address);
  const invited = await run(['member', 'invite', '--ca', 'ca.pem', '--timeout', '20s'], {
    endpoints,
    cwd: directory,
  });
  expect(invited).toMatchObject({ status: 0, stdout: expect.stringMatching(/^kvj_/) });
});

test('the leadership moves to a preferred leader, and a manual transfer warns that it will return', async () => {
  await using cluster = await InProcessCluster.start(3);
  const endpoints = cluster.members.map(({ address }) => address);
  await using client = connect(endpoints);
  const leader = async () => (await client.members.list()).leader;
  const first = present(await leader(), 'there is a leader');
  const preferred = (first % 3) + 1;
  const [set, unknown] = await Promise.all([
    run(['leader', 'prefer', `n${preferred}`, '--after', '1s', '--json'], { endpoints }),
    run(['leader', 'prefer', 'n9'], { endpoints }),
  ]);
  expect(JSON.parse(set.stdout)).toEqual({ members: [preferred], afterMs: 1_000 });
  expect(unknown).toMatchObject({ status: 1, stderr: expect.stringContaining('no voter has the id 9') });
  await until('the preferred leader', async () => (await leader()) === preferred || undefined);
  await client.leader.prefer([preferred], { afterMs: 3_600_000 });
  const moved = await run(['leader', 'transfer', `n${first}`], { endpoints });
  expect(moved.stderr).toContain(`the leadership will return to n${preferred}`);
  expect((await run(['leader', 'prefer', '--off'], { endpoints })).stdout).toBe('no leader is preferred\n');
});
