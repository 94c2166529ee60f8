import type { Client } from '../../src/client/client.ts';
import type { ReadOptions } from '../../src/client/options.ts';
import { StoreError } from '../../src/lib/base/errors.ts';
import type { NodeId } from '../../src/lib/base/flavor.ts';
import { nodeIdOf, nodesNamed } from '../input/node-name.ts';

/** The client and options with which the members are listed. */
export interface MemberLookupContext {
  readonly client: Pick<Client, 'members'>;
  readonly call: ReadOptions;
}

/**
 * Resolves `n2`, `2`, `10.0.0.2:7401` or `10.0.0.2` to a member id. A numeric id is returned unchecked, because the
 * cluster itself rejects unknown ids.
 *
 * @throws StoreError MEMBER_UNKNOWN if no member, or more than one, is at the address
 */
export async function findMember(name: string, { client, call }: MemberLookupContext): Promise<NodeId> {
  const id = nodeIdOf(name);
  if (id !== undefined) return id;
  const { members } = await client.members.list(call);
  const found = nodesNamed(name, members);
  if (found.length === 1 && found[0] !== undefined) return found[0].id;
  const problem = found.length === 0 ? `no member is at ${name}` : `${found.length} members are at ${name}`;
  const known = members.map((member) => `n${member.id} at ${member.address}`).join(', ');
  throw new StoreError('MEMBER_UNKNOWN', problem, {
    advice: `Name one of ${known}.`,
    outcome: 'not-applied',
  });
}
