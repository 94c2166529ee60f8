/**
 * A host that runs the systemd units of an earlier release keeps working, and can migrate to a single configuration file.
 */

import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { HOME } from './host.ts';
import { Machines } from './machines.ts';
import { ManualPage } from './manual-page.ts';
import type { HostAddress } from './site-addresses.ts';
import { SEARCH } from './site.ts';

const page = new ManualPage('test/system/peers/site/former-site.md');
const machines = new Machines();
const CONFIG_DIRECTORY = '/etc/kvorum';

/** The units of the former manual page, as one configuration file. */
const SETTINGS = `cluster-id: site
hosts: [10.0.0.1:7401]
dir: /var/lib/kvorum
environment-file: site.env
node: { dir: /var/lib/kvorum }
gateway: { host: 0.0.0.0, log: errors }
shop: { host: 0.0.0.0, port: 7450 }
services:
  search: { command: node /srv/search/server.js, port: 3000 }
`;

afterAll(() => machines[Symbol.asyncDispose]());

/** Substitutes this test's addresses into the former units, whose flags take precedence over all environment variables. */
function withTestAddresses(text: string, { gateway, shop, service }: HostAddress): string {
  return text
    .replaceAll('0.0.0.0', '127.0.0.1')
    .replaceAll('8080', String(gateway))
    .replaceAll('7450', String(shop))
    .replaceAll('3000', String(service))
    .replaceAll(/,(\d=)?10\.0\.0\.[23]:7401/g, '');
}

/** Runs `npx kvorum` in the shell that the page opened. Returns its output, even if it fails. */
function command(words: string): Promise<string> {
  const { host } = machines.host(1);
  const lines = page.commands('npx kvorum status').replace('status', `${words} 2>&1 || true`);
  return host.type(withTestAddresses(lines, host.address));
}

async function untilServing(): Promise<void> {
  await machines.until('an instance of each service', async () => {
    const list = await command('service list');
    return ['kvorum-gateway', 'products', 'search'].every((name) =>
      new RegExp(`^${name} +1 `, 'm').test(list),
    );
  });
}

test('a site still works with the systemd units from the former manual', async () => {
  await machines.open();
  const { host } = await machines.add();
  const type = (lines: string): Promise<string> => host.type(withTestAddresses(lines, host.address));
  await type('cp kvorum.tgz /srv');
  await type(page.commands('useradd'));
  await type(page.commands('openssl'));
  for (const [path, text] of page.units())
    writeFileSync(host.path(path), withTestAddresses(text, host.address));
  mkdirSync(host.path('/srv/search'));
  writeFileSync(host.path('/srv/search/server.js'), SEARCH);
  await type(page.commands('KVORUM_MEMBERS'));
  await machines.until('a leader', async () => / leader /.test(await command('status')));
  await type(page.commands('rm /etc/kvorum/next-start.env'));
  await type('sudo systemctl enable --now kvorum-gateway kvorum-shop search');
  await untilServing();
  await command('put greeting hi');
  await type(`export KVORUM_ENDPOINTS=10.0.0.1:7401\ncd /srv/kvorum\n${page.commands('gateway apply')}`);
  expect(await type('curl -s http://127.0.0.1:8080/search/shoes')).toBe('shoes');
});

test('a host can migrate from the former units to one configuration file, and keeps its data', async () => {
  const { host } = machines.host(1);
  // Stands in for `npm install --global`.
  await host.type('ln -s /srv/kvorum/node_modules/.bin/kvorum /usr/local/bin/kvorum');
  await host.type("kvorum init --hosts 10.0.0.1 --names '' --backups ''");
  writeFileSync(host.path(`${CONFIG_DIRECTORY}/kvorum.yaml`), machines.addresses.substitute(SETTINGS));
  cpSync(host.path(`${HOME}/kvorum-site/kvorum.service`), host.path('/etc/systemd/system/kvorum.service'));
  await host.type(`sudo systemctl disable --now kvorum-gateway kvorum-shop search kvorum-node
sudo chown kvorum ${CONFIG_DIRECTORY}/site.env
sudo systemctl daemon-reload
sudo systemctl enable --now kvorum`);
  await untilServing();
  expect(await command('get greeting')).toBe('hi');
  expect(await host.type(`curl -s http://127.0.0.1:${host.address.gateway}/search/shoes`)).toBe('shoes');
});
