import { createHash } from 'node:crypto';
import type { AnyMachine } from '../../src/core/machine/framework/machine.ts';
import type { Permission } from '../../src/core/machine/framework/requests.ts';
import type { AuthResult } from '../../src/core/machine/store/auth/auth-types.ts';
import type { NodeLimits } from '../../src/node/config.ts';
import { InProcessCluster, TestSession } from './in-process-cluster.ts';
import type { RawClient } from './raw-client.ts';

/** Permissions of each user, by name. */
type Users = Readonly<Record<string, readonly Permission[]>>;

const ROOT = 'root';

/** A cluster with RBAC enforced. Each user has a token, and `root` may do everything. */
export class GuardedCluster implements AsyncDisposable {
  readonly cluster: InProcessCluster;

  private constructor(cluster: InProcessCluster) {
    this.cluster = cluster;
  }

  static async start(
    nodes: number,
    users: Users,
    limits: Partial<NodeLimits> = {},
    machines: readonly AnyMachine[] = [],
  ): Promise<GuardedCluster> {
    const cluster = await InProcessCluster.create(nodes, limits);
    await Promise.all(cluster.members.map(({ id }) => cluster.startNode(id, { machines })));
    const guarded = new GuardedCluster(cluster);
    const session = await TestSession.open(await guarded.cluster.client(await guarded.cluster.leader()));
    const auth = async (body: object): Promise<void> => {
      const result = await session.run<AuthResult>('kvorum-auth', body);
      if (result.kind === 'refused') throw new Error(result.message);
    };
    const secret = new Uint8Array(32).fill(7);
    await auth({ kind: 'put-user', name: ROOT, roles: ['admin'], secret });
    await auth({ kind: 'add-token', user: ROOT, hash: hashOf(ROOT) });
    for (const [name, permissions] of Object.entries(users)) {
      await auth({ kind: 'put-role', name, rights: permissions });
      await auth({ kind: 'put-user', name, roles: [name] });
      await auth({ kind: 'add-token', user: name, hash: hashOf(name) });
    }
    await auth({ kind: 'set-mode', mode: 'on' });
    return guarded;
  }

  /** Connects a user to a node, by default the leader. */
  async client(user: string, node?: number): Promise<RawClient> {
    return this.cluster.client(node ?? (await this.cluster.leader()), headersOf(user));
  }

  async session(user: string): Promise<TestSession> {
    return TestSession.open(await this.client(user));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
  }
}

/** Headers that authenticate a user. */
export function headersOf(user: string): Readonly<Record<string, string>> {
  return { authorization: `Bearer ${tokenOf(user)}` };
}

export function tokenOf(user: string): string {
  return `kvt_token-of-${user}`;
}

function hashOf(user: string): Uint8Array {
  return createHash('sha256').update(tokenOf(user)).digest();
}
