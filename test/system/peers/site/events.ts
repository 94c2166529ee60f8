import { rmSync } from 'node:fs';
import { shell } from '../../../support/shell.ts';
import type { ClientTimeouts } from './load-messages.ts';
import { DATA } from './machines.ts';
import { nodeOf } from './site-addresses.ts';
import type { Site } from './site.ts';

/** Failure events of the site, by their names in the manual. Each restores the site to its previous state. */
export const EVENTS: Readonly<Record<string, (site: Site) => Promise<void>>> = {
  'a node restarts': async (site) => {
    const former = site.pid(1, 'node');
    await site.machines.host(1).host.type(`echo 'node: { log: text }' >> kvorum-site/kvorum.yaml`);
    await site.install([site.machines.host(1)]);
    await site.machines.until('a new process', async () => site.pid(1, 'node') !== former);
    await ready(site, 1);
  },
  'a node is killed': async (site) => {
    const leader = await site.load.leader();
    process.kill(site.pid(leader, 'node'), 'SIGKILL');
    await Promise.all([site.load.calls(50), ready(site, leader)]);
  },
  'a service is killed': async (site) => {
    process.kill(site.pid(1, 'shop'), 'SIGKILL');
    process.kill(site.pid(2, 'search'), 'SIGKILL');
    await site.load.calls(50);
    await site.load.untilServing();
  },
  'a gateway is killed': async (site) => {
    process.kill(site.pid(1, 'gateway'), 'SIGKILL');
    await site.load.calls(50);
    await site.load.untilServing();
  },
  'a host fails': async (site) => {
    const leader = await site.load.leader();
    site.machines.die(leader);
    await site.load.calls(100);
    await site.machines.boot(leader);
    await ready(site, leader);
    await site.load.untilServing();
  },
  'a node hangs and resumes': async (site) => {
    const leader = await site.load.leader();
    const pid = site.pid(leader, 'node');
    process.kill(pid, 'SIGSTOP');
    await site.load.calls(100);
    process.kill(pid, 'SIGCONT');
    await ready(site, leader);
    await site.load.untilServing();
  },
  'a host moves to another address': async (site) => {
    const { host } = site.machines.host(3);
    await host.type('sudo systemctl stop kvorum');
    // Only the node gets a new port. The gateway keeps the port by which callers know it.
    host.address = { ...host.address, name: 'kv4', node: site.machines.addresses.of(4).node };
    await host.type(site.page.commands('s/10.0.0.3/10.0.0.4/'));
    await ready(site, 3);
    await site.load.untilServing();
  },
  'everything restarts, host by host': async (site) => {
    const [, restart = ''] = site.page.commands('until curl').split(/^sudo npm install .*\n/m);
    for (const { host } of site.machines.hosts) {
      await host.type(restart.replace('10.0.0.1:7401', nodeOf(host.address)));
      await site.load.untilServing();
    }
  },
};

/** Name of the full-disk event in the manual. */
export const FULL_DISK = 'a disk is temporarily full';

/** Fills the disk of a host, and kills its node meanwhile. Then frees the space, without any other intervention. */
export async function fillDisk(site: Site, number: number): Promise<void> {
  const { machines, load } = site;
  const filler = machines.host(number).host.path(`${DATA}/filler`);
  // dd uses all the remaining space, and then fails.
  await shell('dd', 'if=/dev/zero', `of=${filler}`, 'bs=1M').catch(() => undefined);
  await machines.until('the alarm', async () => (await site.command('status')).includes('NO_SPACE'));
  process.kill(site.pid(number, 'node'), 'SIGKILL');
  await load.calls(40);
  rmSync(filler);
  await ready(site, number);
  await machines.until('its end', async () => !(await site.command('status')).includes('NO_SPACE'));
  await load.untilServing();
}

/** Name of the power-cut event in the manual. */
export const POWER_CUT = 'all hosts lose power';
/** Client timeouts while the whole site is down. */
const POWER_CUT_TIMEOUTS: ClientTimeouts = { storeMs: 5_000, gatewayMs: 10_000 };

/**
 * Cuts the power of all hosts. They boot before they can resolve each other's names; name resolution is restored at the end.
 */
export async function cutAllPower({ machines, load }: Site): Promise<void> {
  // Use short timeouts, since the test measures for how long calls fail.
  await load.setTimeouts(POWER_CUT_TIMEOUTS);
  for (const number of [1, 2, 3]) machines.die(number);
  for (const { host } of machines.hosts) host.setNameResolution(false);
  for (const number of [1, 2, 3]) await machines.boot(number);
  await load.calls(100);
  await load.metrics();
  for (const { host } of machines.hosts) host.setNameResolution(true);
}

/** Waits for a node as the manual does. */
async function ready(site: Site, number: number): Promise<void> {
  const { host } = site.machines.host(number);
  const [, wait = ''] = site.page.commands('until curl').split(/^sudo systemctl restart .*\n/m);
  await host.type(wait.replace('10.0.0.1:7401', nodeOf(host.address)));
}
