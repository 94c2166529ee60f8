import { expect, test } from 'vitest';
import {
  applyChange,
  bootstrapConfiguration,
  type Configuration,
} from '../../../src/core/raft/configuration.ts';
import { joinChanges, movedMembers, joinedMemberId } from '../../../src/node/clients/join-change.ts';
import type { MemberAddress } from '../../../src/wire/client-frames.ts';

const FOUNDERS: Configuration = bootstrapConfiguration(
  [1, 2, 3].map((id) => ({ id, address: `h:${id}`, incarnation: `i${id}` })),
);

function joined(
  configuration: Configuration,
  address: string,
  incarnation: string,
  replaces?: number,
  present: readonly MemberAddress[] = [],
): Configuration {
  const changes = joinChanges(configuration, { address, incarnation, replaces }, present);
  const moved = movedMembers(configuration, address, present);
  const next = applyChange(configuration, { changes, moved, transition: 'auto' });
  if ('refused' in next) throw new Error(`${next.refused}: ${next.message}`);
  return next;
}

test('a joining node becomes a learner with a new id, which it keeps if it asks again', () => {
  const next = joined(FOUNDERS, 'h:4', 'i4');
  expect(next).toMatchObject({ voters: [1, 2, 3], learners: [4], nextId: 5 });
  const again = { address: 'elsewhere:4', incarnation: 'i4', replaces: undefined };
  expect(joinedMemberId(next, again)).toBe(4);
  expect(joinedMemberId(next, { ...again, incarnation: 'i5' })).toBeUndefined();
  expect(joinedMemberId(FOUNDERS, again)).toBeUndefined();
});

test('a reserved member id is assigned once, to the first node from its address', () => {
  const reserved = joined(FOUNDERS, 'h:4', '');
  expect(joinedMemberId(reserved, { address: 'h:4', incarnation: '', replaces: undefined })).toBe(4);
  expect(joined(reserved, 'h:5', 'i5').learners).toEqual([4, 5]);
  const taken = joined(reserved, 'h:4', 'i4');
  expect(taken.learners).toEqual([4]);
  expect(taken.members.get(4)).toEqual({ id: 4, address: 'h:4', incarnation: 'i4' });
  // A reserved id is assigned once. A node that lost its directory gets another id, or is rejected at the same address.
  expect(() => joined(taken, 'h:4', 'anew')).toThrow('MEMBER_EXISTS');
});

test('a node that joins at the address of the member it replaces removes that member immediately', () => {
  const next = joined(FOUNDERS, 'h:3', 'i4', 3);
  expect(next).toMatchObject({ voters: [1, 2], learners: [4], outgoing: [] });
  expect(joined(FOUNDERS, 'h:4', 'i4', 3).voters).toEqual([1, 2, 3]);
  expect(() => joined(FOUNDERS, 'h:3', 'i4')).toThrow('MEMBER_EXISTS');
});

const addresses = ({ members }: Configuration): readonly string[] =>
  Array.from(members.values(), ({ address }) => address);

test('a joining node may use the former address of a member that has moved', () => {
  const moved = joined(FOUNDERS, 'h:3', 'i4', undefined, [{ id: 3, address: 'elsewhere:3' }]);
  expect(addresses(moved)).toEqual(['h:1', 'h:2', 'elsewhere:3', 'h:3']);
  // Node 3 is now at node 2's former address, which the log still lists for node 2.
  const exchanged = joined(FOUNDERS, 'h:3', 'i4', undefined, [{ id: 3, address: 'h:2' }]);
  expect(addresses(exchanged)).toEqual(['h:1', 'h:2', '', 'h:3']);
  // A member that has only moved is still alive, so it stays a voter until the new node is promoted.
  expect(joined(FOUNDERS, 'h:3', 'i4', 3, [{ id: 3, address: 'elsewhere:3' }]).voters).toEqual([1, 2, 3]);
  expect(() => joined(FOUNDERS, 'h:3', 'i4', undefined, [{ id: 3, address: 'h:3' }])).toThrow(
    'MEMBER_EXISTS',
  );
});
