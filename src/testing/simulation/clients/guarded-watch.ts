import type { Permission } from '../../../core/machine/framework/requests.ts';
import type { ReadRecords } from '../../../core/records/records.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import { SECRETS } from '../checkers/permissions-history.ts';
import { machineRecords } from '../machine-records.ts';
import { claim } from '../violation.ts';
import type { World } from '../world.ts';
import { userOf } from './simulated-client.ts';
import { Watcher, type WatchGuard } from './watcher.ts';

const NAME = 'guarded watch';
const SELECTION = { machine: 'kv', key: SECRETS.from, prefix: true } as const;

/** Adds one watch on the secret keys per client. Each client repeatedly gains and loses permission to read these keys. */
export function driveGuardedWatches(world: World, random: SeededRandom): void {
  for (const { id } of world.clients) {
    const user = userOf(id);
    const watch = new Watcher(`watch of ${user}`, SELECTION, world, random.fork(), guardOf(world, user));
    world.readers.push(watch);
    watch.connect();
  }
}

/**
 * Checks RBAC permissions: a node may deliver events only while, according to that node's records,
 * the watch's user may read them.
 */
function guardOf(world: World, user: string): WatchGuard {
  return {
    by: { user, address: 'simulated' },
    admits(node, output) {
      const records = world.node(node).replica?.records;
      if (output.kind === 'ended' && output.code === 'DENIED') {
        // No retry is needed here: the watcher reconnects when its connection closes.
        world.coverage.count('watch denied');
        return false;
      }
      // Only events are checked: a watch may start in the same batch of inputs in which its user loses the permission,
      // but must then deliver no events.
      if (output.kind === 'events' && records !== undefined)
        claim(
          mayReadSecrets(records, user),
          NAME,
          () =>
            `node ${node} notified ${user}, who had no permission: ${JSON.stringify(output).slice(0, 300)}`,
        );
      return true;
    },
  };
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
