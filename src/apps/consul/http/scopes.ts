import type { Client } from '../../../client/client.ts';
import type { Mirror } from '../../../client/mirror/mirror.ts';
import { isRecord } from '../../../lib/base/is-object.ts';
import { DATACENTER } from '../catalog/shapes.ts';
import { scopeKey } from '../keys/internal-keys.ts';
import { ConsulError, needsClusterError } from './consul-error.ts';
import type { ConsulRequest } from './consul-request.ts';
import type { LowerFields } from './lower-fields.ts';

const KINDS = ['namespace', 'partition'] as const;

type ScopeKind = (typeof KINDS)[number];
type ScopeName = readonly [kind: ScopeKind, name: string];

/** The namespaces and partitions that the operator has declared to share the data. */
export type SharedScopes = Readonly<Partial<Record<ScopeKind, readonly string[] | undefined>>>;

/**
 * A cluster has one namespace and one partition. Besides `default`, each has the name that a write has used first. A second name is
 * refused, since its user expects separate data.
 */
export class Scopes {
  readonly #client: Client;
  readonly #shared: SharedScopes;
  /** A local copy, so that reads and heartbeats continue while the cluster is unavailable. */
  readonly #recorded: Mirror<string>;
  #hasStarted = false;
  #isReadable = false;

  constructor(client: Client, shared: SharedScopes) {
    this.#client = client;
    this.#shared = shared;
    this.#recorded = client.mirror(scopeKey(''), { decode: (entry) => entry.text() });
  }

  /** An agent without permission to read keys still serves requests that name no scope. */
  async start(): Promise<void> {
    this.#isReadable = await this.#recorded.ready.then(
      () => true,
      () => false,
    );
    this.#hasStarted = true;
  }

  /** @throws ConsulError 400 if another name is recorded */
  check(request: ConsulRequest, ...bodies: readonly LowerFields[]): void {
    for (const name of namesIn([...request.scopes, ...bodies])) {
      if (!this.#hasStarted) throw needsClusterError();
      const recorded = this.#recordedName(name[0]);
      if (recorded !== undefined) this.#requireSame(name, recorded);
    }
  }

  /**
   * Admits an authorized write. A put records its names if they are the first.
   *
   * @throws ConsulError 400
   */
  async admit(
    write: 'put' | 'delete',
    request: ConsulRequest,
    ...bodies: readonly LowerFields[]
  ): Promise<void> {
    this.check(request, ...bodies);
    const names = namesIn([...request.scopes, ...bodies]).filter(
      ([kind]) => this.#recordedName(kind) === undefined,
    );
    if (names.length === 0) return;
    await this.#client.transact(async (tx) => {
      for (const [kind, name] of names) {
        const recorded = await tx.get(scopeKey(kind));
        if (recorded === undefined && write === 'put') tx.put(scopeKey(kind), name);
        else this.#requireSame([kind, name], recorded?.text());
      }
    });
  }

  async close(): Promise<void> {
    await this.#recorded[Symbol.asyncDispose]();
  }

  #recordedName(kind: Parameters<typeof scopeKey>[0]): string | undefined {
    return this.#isReadable ? this.#recorded.get(scopeKey(kind)) : undefined;
  }

  #requireSame([kind, name]: ScopeName, recorded: string | undefined): void {
    if (name === recorded || this.#shared[kind]?.includes(name) === true) return;
    throw new ConsulError(
      400,
      `Kvorum has one ${kind}, which is named ${JSON.stringify(recorded ?? 'default')}, not ${JSON.stringify(name.slice(0, 100))}. ` +
        `Use another cluster, or start the agent with --allow-${kind} if both names may share all data.`,
    );
  }
}

/** @throws ConsulError if the fields name another datacenter or a peer */
export function requireLocal({ datacenter, peername }: LowerFields): void {
  if (datacenter && datacenter !== DATACENTER) throw new ConsulError(500, 'No path to datacenter');
  if (peername)
    throw new ConsulError(400, "Kvorum has no peers: send this request to an agent of the peer's cluster");
}

function namesIn(sources: readonly unknown[]): readonly ScopeName[] {
  return sources.filter(isRecord).flatMap((fields) => [
    ...KINDS.flatMap((kind) => {
      const name = fields[kind];
      return typeof name !== 'string' || ['', 'default', '*'].includes(name) ? [] : [[kind, name] as const];
    }),
    ...namesIn(['service', 'check', 'checks', 'servicechecks'].flatMap((nested) => fields[nested])),
  ]);
}
