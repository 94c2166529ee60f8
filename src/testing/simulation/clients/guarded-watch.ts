import type { Permission } from '../../../core/machine/framework/requests.ts';
import type { ReadRecords } from '../../../core/records/records.ts';
import type { Input, WatchId } from '../../../core/replica/shared/input.ts';
import type { WatchOutput } from '../../../core/replica/shared/output.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import { SECRETS } from '../checkers/permissions-history.ts';
import { machineRecords } from '../machine-records.ts';
import { claim } from '../violation.ts';
import type { World } from '../world.ts';
import { userOf } from './simulated-client.ts';
import { Watcher, type WatchReader } from './watcher.ts';

const NAME = 'guarded watch';
const SELECTION = { machine: 'kv', key: SECRETS.from, prefix: true } as const;

/** Adds one watch on the secret keys per client. Each client repeatedly gains and loses permission to read these keys. */
export function driveGuardedWatches(world: World, random: SeededRandom): void {
  for (const { id } of world.clients) {
    const watch = new GuardedWatch(world, userOf(id), random.fork());
    world.readers.push(watch);
    watch.connect();
  }
}

/**
 * A watch that checks RBAC permissions: a node may deliver events only while, according to that node's records,
 * the watch's user may read them.
 */
class GuardedWatch implements WatchReader {
  readonly #world: World;
  readonly #user: string;
  readonly #watcher: Watcher;
  readonly #nodes = new Map<WatchId, NodeId>();

  constructor(world: World, user: string, random: SeededRandom) {
    this.#world = world;
    this.#user = user;
    const around = {
      events: world.events,
      marks: world.marks,
      endpoints: world.endpoints,
      tell: (node: NodeId, input: Input): boolean => {
        if (input.kind === 'watch') this.#nodes.set(input.watch, node);
        return world.tell(node, input);
      },
      newWatchId: (): WatchId => world.requests.newWatchId(this),
      compactedRevision: () => world.safety.reference.compactedRevision,
      calmed: () => world.calmed,
    };
    const by = { user, address: 'simulated' };
    this.#watcher = new Watcher(`watch of ${user}`, SELECTION, around, random, by);
  }

  connect(): void {
    this.#watcher.connect();
  }

  nodeDown(node: NodeId): void {
    this.#watcher.nodeDown(node);
  }

  take(watch: WatchId, output: WatchOutput): void {
    const node = this.#nodes.get(watch) ?? 0;
    const records = this.#world.node(node).replica?.records;
    if (output.kind === 'ended' && output.code === 'DENIED') {
      // No retry is needed here: the watcher reconnects when its connection closes.
      this.#world.marks.count('watch denied');
      return;
    }
    // Only events are checked: a watch may start in the same batch of inputs in which its user loses the permission,
    // but must then deliver no events.
    if (output.kind === 'events' && records !== undefined)
      claim(
        mayReadSecrets(records, this.#user),
        NAME,
        () =>
          `node ${node} notified ${this.#user}, who had no permission: ${JSON.stringify(output).slice(0, 300)}`,
      );
    this.#watcher.take(watch, output);
  }
}

/** Reads the permissions directly from the records, independently of the authorization code under test. */
function mayReadSecrets(records: ReadRecords, user: string): boolean {
  const auth = machineRecords(records, 'kvorum-auth');
  if (auth.get('mode') !== 'on') return true;
  const { roles = [] } = auth.get<{ readonly roles: readonly string[] }>(`u${user}`) ?? {};
  const permissions = roles.flatMap(
    (role) => auth.get<{ readonly rights: readonly Permission[] }>(`r${role}`)?.rights ?? [],
  );
  return permissions.some(
    ({ machine, may, from, to }) =>
      machine === 'kv' && may === 'read' && from === SECRETS.from && to === SECRETS.to,
  );
}
