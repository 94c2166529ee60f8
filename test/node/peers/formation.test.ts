import { expect, test } from 'vitest';
import { bootstrapConfiguration, type Configuration } from '../../../src/core/raft/configuration.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../../src/lib/base/version.ts';
import { Formation } from '../../../src/node/peers/formation.ts';
import { Roster } from '../../../src/node/peers/roster.ts';
import type { Identity } from '../../../src/node/storage/identity.ts';

const MEMBERS = [1, 2, 3];

function identity(nodeId: number, incarnation: string, peers?: Readonly<Record<number, string>>): Identity {
  const known = Object.entries(peers ?? {}).map(([id, name]): [number, string] => [Number(id), name]);
  return {
    clusterId: 'c',
    nodeId,
    address: at(nodeId),
    incarnation,
    peers: peers === undefined ? undefined : new Map(known),
    joined: undefined,
    removed: false,
  };
}

const at = (id: number): string => `h:${id}`;

function rosterOf(identity: Identity, members: readonly number[]): Roster {
  return new Roster(
    identity,
    at(identity.nodeId),
    members.map((id) => ({ id, address: at(id) })),
  );
}

function founder(identity: Identity, members: readonly number[]): Formation {
  return new Formation(identity, rosterOf(identity, members), () => 1);
}

/** Returns the join data of a node that joined these members. */
function joinedAs(members: readonly number[]): NonNullable<Identity['joined']> {
  return {
    members: members.map((id) => ({ id, address: at(id) })),
    isNew: true,
    wantsVote: true,
    replaces: undefined,
  };
}

/** Creates a node that joined the founding members in `MEMBERS`. */
function joiner(nodeId: number, incarnation: string): Formation {
  const joined = joinedAs(MEMBERS);
  const who = { ...identity(nodeId, incarnation, { 1: 'i1', 2: 'i2', 3: 'i3' }), joined };
  return new Formation(who, rosterOf(who, []), () => 1);
}

/** Creates a configuration of these members; the incarnation of node 1 is `i1`. */
function configuration(ids: readonly number[], nextId: number): Configuration {
  const members = ids.map((id) => ({ id, address: at(id), incarnation: `i${id}` }));
  return { ...bootstrapConfiguration(members), nextId };
}

/** Lets `caller` dial `callee`, and returns the decision: the callee's if it rejects, otherwise the caller's. */
function dial(caller: Formation, callerId: number, callee: Formation, calleeId: number): string {
  const decision = callee.validateCaller(caller.helloTo(calleeId));
  if (decision.kind !== 'accept') return decision.kind === 'refuse' ? decision.code : decision.kind;
  const responderDecision = caller.validateResponder(calleeId, callee.helloTo(callerId));
  return responderDecision.kind === 'refuse' ? `answer ${responderDecision.code}` : responderDecision.kind;
}

function form(formation: Formation): void {
  formation.confirm(formation.complete());
}

test('nodes with empty directories form a cluster after each has met all others', () => {
  const [one, two, three] = [1, 2, 3].map((id) => founder(identity(id, `i${id}`), MEMBERS));
  expect(one!.missing).toEqual([2, 3]);
  expect(dial(one!, 1, two!, 2)).toBe('accept');
  expect(one!.missing).toEqual([3]);
  expect(two!.missing).toEqual([1, 3]);
  expect(dial(one!, 1, three!, 3)).toBe('accept');
  form(one!);
  expect(one!.formed).toBe(true);
  expect(one!.complete().peers).toEqual(
    new Map([
      [2, 'i2'],
      [3, 'i3'],
    ]),
  );
  // A formed node and one that is not formed yet accept each other, whichever of them dials.
  expect(dial(two!, 2, one!, 1)).toBe('accept');
  expect(dial(one!, 1, two!, 2)).toBe('accept');
});

test('a single node forms its cluster immediately', () => {
  const alone = founder(identity(1, 'i1'), [1]);
  expect(alone.missing).toEqual([]);
  expect(alone.complete().peers).toEqual(new Map());
});

test('every formed node rejects a node whose directory was wiped', () => {
  const formed = founder(identity(2, 'i2', { 1: 'i1', 3: 'i3' }), MEMBERS);
  const emptied = founder(identity(1, 'new'), MEMBERS);
  expect(dial(emptied, 1, formed, 2)).toBe('AMNESIA');
  expect(emptied.missing).toEqual([2, 3]);
});

test('a node with a wiped directory detects this from the hello of a formed node', () => {
  const formed = founder(identity(2, 'i2', { 1: 'i1', 3: 'i3' }), MEMBERS);
  const emptied = founder(identity(1, 'new'), MEMBERS);
  expect(emptied.validateResponder(2, formed.helloTo(1)).kind).toBe('amnesia');
  expect(dial(formed, 2, emptied, 1)).toBe('answer AMNESIA');
});

test('a node that lost its directory cannot form the cluster again, even if some peers accept it', () => {
  // Nodes 1 and 2 are formed, and decided something without node 3, which does not remember the nodes that it met.
  const two = founder(identity(2, 'i2', { 1: 'i1', 3: 'i3' }), MEMBERS);
  const three = founder(identity(3, 'i3'), MEMBERS);
  const emptied = founder(identity(1, 'new'), MEMBERS);
  expect(dial(emptied, 1, three, 3)).toBe('accept');
  expect(dial(three, 3, emptied, 1)).toBe('accept');
  expect(dial(emptied, 1, two, 2)).toBe('AMNESIA');
  expect(emptied.missing).toEqual([2]);
});

test("if a founding member's directory is replaced while the cluster forms, the others must meet it again", () => {
  const one = founder(identity(1, 'i1'), MEMBERS);
  const two = founder(identity(2, 'i2'), MEMBERS);
  expect(dial(one, 1, two, 2)).toBe('accept');
  const anew = founder(identity(2, 'new'), MEMBERS);
  expect(dial(anew, 2, one, 1)).toBe('accept');
  expect(one.missing).toEqual([2, 3]);
});

test('formed nodes accept each other after a restart', () => {
  const one = founder(identity(1, 'i1', { 2: 'i2', 3: 'i3' }), MEMBERS);
  const two = founder(identity(2, 'i2', { 1: 'i1', 3: 'i3' }), MEMBERS);
  expect(dial(one, 1, two, 2)).toBe('accept');
  expect(dial(two, 2, one, 1)).toBe('accept');
});

test('a formed node is rejected by a peer that knows another incarnation of it', () => {
  const one = founder(identity(1, 'i1', { 2: 'i2', 3: 'i3' }), MEMBERS);
  const two = founder(identity(2, 'i2', { 1: 'other', 3: 'i3' }), MEMBERS);
  expect(dial(two, 2, one, 1)).toBe('NODE_MISMATCH');
  expect(dial(one, 1, two, 2)).toBe('AMNESIA');
});

test('another cluster, a wrong address and an unknown node get different errors', () => {
  const one = founder(identity(1, 'i1'), MEMBERS);
  const hello = founder(identity(2, 'i2'), MEMBERS).helloTo(1);
  const code = (changes: object): string | undefined => {
    const decision = one.validateCaller({ ...hello, ...changes });
    return decision.kind === 'refuse' ? decision.code : decision.kind;
  };
  expect(code({})).toBe('accept');
  expect(code({ clusterId: 'd' })).toBe('CLUSTER_MISMATCH');
  expect(code({ to: 3 })).toBe('NODE_MISMATCH');
  expect(code({ nodeId: 4 })).toBe('NODE_MISMATCH');
  expect(code({ nodeId: 1 })).toBe('NODE_MISMATCH');
  expect(one.validateResponder(3, hello)).toMatchObject({ kind: 'refuse', code: 'NODE_MISMATCH' });
});

test('nodes that have not heard of a joined node yet still accept it', () => {
  const one = founder(identity(1, 'i1', { 2: 'i2', 3: 'i3' }), MEMBERS);
  const four = joiner(4, 'i4');
  expect(four.formed).toBe(true);
  expect(dial(four, 4, one, 1)).toBe('accept');
  expect(dial(one, 1, four, 4)).toBe('accept');
  // A node that the cluster has not admitted is rejected.
  expect(dial(founder(identity(5, 'i5'), [1, 5]), 5, one, 1)).toBe('NODE_MISMATCH');
});

test('a joined node rejects members that have lost their directory', () => {
  const emptied = founder(identity(1, 'new'), MEMBERS);
  expect(dial(emptied, 1, joiner(4, 'i4'), 4)).toBe('AMNESIA');
});

test('the log decides which nodes are members, with which incarnation, and which were removed', () => {
  const who = identity(1, 'i1', { 2: 'i2', 3: 'i3' });
  const roster = rosterOf(who, MEMBERS);
  const one = new Formation(who, roster, () => 1);
  const three = founder(identity(3, 'i3', { 1: 'i1', 2: 'i2' }), MEMBERS);
  const before = configuration([1, 2, 3], 4);
  roster.follow(configuration([1, 2, 4], 5), before);
  expect(roster.peers.map(({ id }) => id)).toEqual([2, 4, 3]);
  expect(dial(three, 3, one, 1)).toBe('accept');
  expect(dial(joiner(4, 'i4'), 4, one, 1)).toBe('accept');
  expect(dial(joiner(4, 'anew'), 4, one, 1)).toBe('AMNESIA');
  // A node counts as removed once its removal is committed. Before that, the log may still change.
  roster.follow(configuration([1, 2, 4], 5), configuration([1, 2, 4], 5));
  expect(roster.peers.map(({ id }) => id)).toEqual([2, 4]);
  expect(dial(three, 3, one, 1)).toBe('MEMBER_REMOVED');
  expect(dial(founder(identity(3, 'new'), MEMBERS), 3, one, 1)).toBe('MEMBER_REMOVED');
});

test('a node remembers all addresses of its peers, and tries the configured ones first', () => {
  const who = identity(1, 'i1', { 2: 'i2', 3: 'i3' });
  const roster = rosterOf(who, [1, 2]);
  roster.follow(configuration([1, 2, 4], 5), configuration([1, 2, 4], 5));
  const addressesOf = (id: number): readonly string[] | undefined =>
    roster.peers.find((peer) => peer.id === id)?.addresses;
  roster.recordCallerAddress(2, 'elsewhere:2');
  expect([addressesOf(2), addressesOf(4)]).toEqual([['h:2', 'elsewhere:2'], ['h:4']]);
  roster.recordCallerAddress(4, 'elsewhere:4');
  expect(addressesOf(4)).toEqual(['elsewhere:4', 'h:4']);
  expect(roster.members).toEqual([
    { id: 1, address: 'h:1' },
    { id: 2, address: 'h:2' },
    { id: 4, address: 'elsewhere:4' },
  ]);
  // An unknown caller is dialled back while it is connected.
  roster.recordCallerAddress(5, 'h:5');
  expect(addressesOf(5)).toEqual(['h:5']);
  roster.forgetCaller(5);
  roster.forgetCaller(4);
  expect([addressesOf(5), addressesOf(4)]).toEqual([undefined, ['elsewhere:4', 'h:4']]);
  // Clients are given the address that responded, until the node reports another one.
  expect([roster.reached(2, 'elsewhere:2'), roster.reached(2, 'elsewhere:2')]).toEqual([true, false]);
  expect(roster.members[1]).toEqual({ id: 2, address: 'elsewhere:2' });
  roster.recordCallerAddress(2, 'third:2');
  expect(addressesOf(2)).toEqual(['h:2', 'third:2', 'elsewhere:2']);
});

test('clients get the address at which a moved node last responded', () => {
  const who = identity(1, 'i1', { 2: 'i2', 3: 'i3' });
  const roster = rosterOf(who, [1, 2]);
  roster.follow(configuration([1, 2], 3), configuration([1, 2], 3));
  roster.reached(2, 'elsewhere:2');
  roster.recordCallerAddress(2, 'elsewhere:2');
  expect(roster.members[1]).toEqual({ id: 2, address: 'elsewhere:2' });
});

test('addresses that a node has learned survive its restart, except those of removed members', () => {
  const who = identity(1, 'i1', { 2: 'i2', 3: 'i3' });
  const before = new Roster(who, 'h:1', [], new Map([[1, ['former:1']]]));
  before.reached(2, 'new:2');
  expect(before.recordReportedAddress(3, 'new:3')).toBe(true);
  expect(before.recordReportedAddress(3, 'new:3')).toBe(false);
  // Addresses of unknown nodes and invalid addresses are ignored.
  expect([
    before.recordReportedAddress(9, 'h:9'),
    before.recordReportedAddress(3, 'no address'),
    before.recordCallerAddress(3, 'a/b:1'),
  ]).toEqual([false, false, false]);

  const after = new Roster(who, 'h:2', [], before.learned);
  after.follow(configuration([1, 2, 3], 4), configuration([1, 2, 3], 4));
  // Node 1 now has the address at which the log has node 2.
  expect(after.peers).toEqual([
    { id: 2, addresses: ['new:2', 'h:2'] },
    { id: 3, addresses: ['new:3', 'h:3'] },
  ]);
  expect(after.candidateAddresses).toEqual(['h:1', 'former:1', 'new:2', 'new:3', 'h:3']);

  after.follow(configuration([1, 2], 4), configuration([1, 2], 4));
  after.recordCallerAddress(2, 'third:2');
  expect([...after.learned]).toEqual([
    [1, ['h:2', 'h:1', 'former:1']],
    [2, ['third:2', 'new:2']],
  ]);
});

test('a joining node accepts a recovered node while it reads the log of the old cluster', () => {
  const recovered = founder(identity(1, 'recovered', {}), []);
  const who = { ...identity(4, 'i4', { 1: 'recovered' }), joined: joinedAs([1]) };
  const roster = rosterOf(who, []);
  // In the old cluster, node 1 had another incarnation.
  const old = configuration(MEMBERS, 4);
  roster.follow(old, old);
  expect(dial(recovered, 1, new Formation(who, roster, () => 1), 4)).toBe('accept');
});

test('a joining node keeps newer addresses from the cluster when its log contains older ones', () => {
  const joined = {
    members: [{ id: 2, address: 'new:2' }],
    isNew: false,
    wantsVote: false,
    replaces: undefined,
  };
  const roster = new Roster({ ...identity(4, 'i4', { 2: 'i2' }), joined }, 'h:4', []);
  roster.follow(configuration([2, 4], 5), configuration([2, 4], 5));
  expect(roster.peers).toEqual([{ id: 2, addresses: ['h:2', 'new:2'] }]);
});

test('while the cluster forms, a node uses only the configured addresses of the founding members', () => {
  const roster = rosterOf(identity(1, 'i1'), MEMBERS);
  roster.recordCallerAddress(2, 'elsewhere:2');
  expect(roster.peers[0]).toEqual({ id: 2, addresses: ['h:2'] });
  roster.met(new Map([[2, 'i2']]));
  expect(roster.peers[0]).toEqual({ id: 2, addresses: ['h:2', 'elsewhere:2'] });
});

test("a node that does not support the cluster's version is rejected with a reason", () => {
  const who = identity(1, 'i1', { 2: 'i2', 3: 'i3' });
  let clusterVersion = 1;
  const one = new Formation(who, rosterOf(who, MEMBERS), () => clusterVersion);
  const hello = founder(identity(2, 'i2', { 1: 'i1', 3: 'i3' }), MEMBERS).helloTo(1);
  const older = { ...hello, protocolMin: 1, protocol: PROTOCOL_VERSION_MIN };
  expect(one.validateCaller(older)).toEqual({ kind: 'accept' });
  expect(one.protocols.get(2)).toBe(PROTOCOL_VERSION_MIN);
  clusterVersion = PROTOCOL_VERSION;
  const refusal = { kind: 'refuse', code: 'VERSION_UNSUPPORTED' };
  expect(one.validateCaller(older)).toMatchObject(refusal);
  expect(one.validateResponder(2, older)).toMatchObject({
    message: `node 2 supports protocol versions 1 to ${PROTOCOL_VERSION_MIN}, node 1 supports ${PROTOCOL_VERSION_MIN} to ${PROTOCOL_VERSION}, and the cluster version is ${PROTOCOL_VERSION}. Upgrade node 2.`,
  });
  expect(one.validateCaller(hello)).toEqual({ kind: 'accept' });
  // A much later release no longer supports the versions of this release.
  expect(
    one.validateCaller({ ...hello, protocolMin: PROTOCOL_VERSION + 1, protocol: PROTOCOL_VERSION + 2 }),
  ).toMatchObject(refusal);
});

test('a node below the minimum version is refused before the switch too, with both ways to upgrade', () => {
  const who = identity(1, 'i1', { 2: 'i2', 3: 'i3' });
  const one = new Formation(who, rosterOf(who, MEMBERS), () => PROTOCOL_VERSION_MIN - 1);
  const hello = founder(identity(2, 'i2', { 1: 'i1', 3: 'i3' }), MEMBERS).helloTo(1);
  const old = { ...hello, protocolMin: 1, protocol: PROTOCOL_VERSION_MIN - 1 };
  const refusal = {
    kind: 'refuse',
    message: expect.stringMatching(/Stop all nodes.*or first upgrade them to/),
  };
  expect([one.validateCaller(old), one.validateResponder(2, old)]).toMatchObject([refusal, refusal]);
  expect(one.protocols.has(2)).toBe(false);
});
