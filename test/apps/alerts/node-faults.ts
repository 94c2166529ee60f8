import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import { until } from '../../support/until.ts';
import type { FaultTestbed } from './fault-testbed.ts';
import type { FaultInjector } from './inject-faults.ts';

/** Faults to inject into nodes and the store. */
export const NODE_FAULTS: Readonly<Record<string, FaultInjector>> = {
  'a follower is killed': async (field) => {
    const id = await field.follower();
    await field.cluster.kill(id);
    return {
      alert: `majority-at-risk n${id}`,
      why: [['unready', `n${id}`], /does not respond/],
      repair: () => field.cluster.restart(id),
    };
  },
  'the leader is killed': async ({ cluster }) => {
    const id = await cluster.readiness.waitUntilLed(60_000);
    await cluster.kill(id);
    return {
      alert: `majority-at-risk n${id}`,
      // On a busy host, the election may take longer than this alert's shortened delay.
      also: /^(begin|end) no-leader$/,
      why: [['no-leader'], /There is a leader/],
      repair: () => cluster.restart(id),
    };
  },
  'a follower hangs': async (field) => {
    const id = await field.follower();
    field.cluster.pause(id);
    return {
      alert: `majority-at-risk n${id}`,
      why: [['unready', String(id)], /does not respond/],
      repair: async () => field.cluster.resume(id),
    };
  },
  'two of three nodes are killed': async ({ cluster }) => {
    await Promise.all([cluster.kill(1), cluster.kill(2)]);
    return {
      alert: 'no-leader',
      // The nodes start one after the other.
      also: /^(begin|end) majority-at-risk n[12]$/,
      why: [['no-leader'], /no leader/i],
      repair: async () => {
        await cluster.start([1, 2]);
        await Promise.all([1, 2].map((id) => cluster.readiness.waitUntilResponding(id)));
      },
    };
  },
  'the links of a follower are cut': async (field) => {
    const id = await field.follower();
    const others = field.cluster.ids.filter((each) => each !== id);
    await field.cluster.network.partition([[id], others]);
    return {
      alert: `majority-at-risk n${id}`,
      why: [['unready', String(id)], /cannot reach the leader/],
      repair: () => field.cluster.network.heal(),
    };
  },
  'the disk of a follower is slow': async (field) => {
    const id = await field.follower();
    field.disks.get(id)?.set({ syncDelayMs: 200 });
    const stopping = new AbortController();
    const writing = write(field, stopping.signal);
    return {
      alert: `node-slow n${id}`,
      // The node's own alarm comes first, once it is raised.
      why: [
        ['slow'],
        new RegExp(`n${id} is slow: its (disk took more than 100 ms|log writes wait \\d{3} ms)`),
      ],
      repair: async () => {
        field.disks.get(id)?.set({});
        await until('the end of the alert', async () =>
          (await field.client.alerts.list()).alerts.every(({ endWallMs }) => endWallMs !== undefined),
        );
        stopping.abort();
        await writing;
      },
    };
  },
  'the clock of a node is wrong': async (field) => {
    const id = await field.follower();
    field.clocks.get(id)?.setOffset(60);
    return {
      alert: `clock n${id}`,
      why: [['unready', String(id)], /is 60 s ahead|is 59 s ahead|is 61 s ahead/],
      repair: async () => field.clocks.get(id)?.setOffset(0),
    };
  },
  'no backup is made in time': async ({ client }) => {
    const backups = new BackupsClient(client);
    await backups.plan({ plan: 'nightly', everyMs: 86_400_000, lateMs: 1, schedule: '' });
    return { alert: 'backup-late', repair: () => backups.unplan('nightly') };
  },
  'keys nearly fill a quota': async ({ client }) => {
    await client.quotas.set('full/', { keysMax: 1 });
    await client.kv.put('full/a', 'a');
    return { alert: 'quota', repair: () => client.quotas.delete('full/') };
  },
};

/** Keeps the disks busy, since a slow disk is noticed only under load. */
async function write({ client }: FaultTestbed, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) await client.kv.put('load', String(performance.now())).catch(() => undefined);
}
