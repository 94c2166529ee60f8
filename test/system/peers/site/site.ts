import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '../../../../src/lib/base/assert.ts';
import { HOME } from './host.ts';
import { Load } from './load.ts';
import { Machines, type SiteHost } from './machines.ts';
import { ManualPage } from './manual-page.ts';
import { nodeOf } from './site-addresses.ts';

/** The operator's own application. */
export const SEARCH = `require('node:http')
  .createServer((request, response) => response.end('shoes'))
  .listen(Number(process.env.PORT), '127.0.0.1');`;

/** The site of the manual: its hosts, with everything that the page puts on them. */
export class Site implements AsyncDisposable {
  readonly page: ManualPage = new ManualPage('src/docs/operations/production-site.md');
  readonly machines: Machines = new Machines();
  #load: Load | undefined;

  /** Creates three hosts, and installs Kvorum on them. */
  async open(): Promise<void> {
    await this.machines.open();
    while (this.machines.hosts.length < 3) {
      const { host } = await this.machines.add();
      mkdirSync(host.path('/srv/search'), { recursive: true });
      writeFileSync(host.path('/srv/search/server.js'), SEARCH);
      // Installing the package on the other hosts would only repeat the same work.
      if (this.machines.hosts.length > 1) continue;
      await host.type(this.page.commands('./kvorum.tgz    # on each host'));
    }
  }

  /** Follows the page until its service responds, and returns the response. The site also has the shop, as a load of writes. */
  async serve(): Promise<string> {
    await this.type(this.page.commands('kvorum init --service').replace(' --no-shop', ''));
    await this.deploy();
    await this.logIn();
    await this.untilRegistered(['kvorum-gateway', 'search', 'users', 'products', 'orders']);
    return this.type(this.page.commands('gateway apply'));
  }

  /** Copies the site's files from the first host to the others, and installs them on all three. */
  async deploy(): Promise<void> {
    await this.type(this.page.commands('scp').replace(/^kvorum init .*/, ''));
    await this.install(this.machines.hosts.slice(0, 3));
  }

  /** Logs in as the administrator, once the hosts have created that user. */
  async logIn(): Promise<void> {
    const [logIn = ''] = this.page.commands('kvorum login').split('\n');
    await this.machines.until('a login', () =>
      this.type(logIn).then(
        () => true,
        () => false,
      ),
    );
  }

  /** Places and pays an order in the shop, and returns the last response. */
  sell(): Promise<string> {
    return this.type(this.page.commands('Blue mug'));
  }

  /** Starts clients that use everything that the site serves. */
  async grow(): Promise<void> {
    await this.type('kvorum user add load --role admin --no-password');
    await this.type('kvorum cert client load --ca kvorum-site/ca.pem --ca-key kvorum-site/ca-key.pem');
    const product = JSON.parse(await this.type('kvorum shop product list --json')).products[0];
    const file = (name: string): string =>
      readFileSync(this.machines.host(1).host.path(join(HOME, name)), 'utf8');
    const addresses = this.machines.hosts.map(({ host }) => host.address);
    this.#load = Load.start(this.machines.host(1).host, {
      endpoints: addresses.map(nodeOf),
      gateways: addresses.map(({ gateway }) => gateway),
      sku: 'mug-1',
      customer: { name: 'ada', password: 'correct horse' },
      productId: String(product.productId),
      shopKey: file('kvorum-site/secrets.env').trim().split('=')[1] ?? '',
      tls: { ca: file('kvorum-site/ca.pem'), cert: file('load.pem'), key: file('load-key.pem') },
    });
    await this.load.untilServing();
  }

  /** Runs the page's install script concurrently on these hosts, by default on all. */
  async install(hosts: readonly SiteHost[] = this.machines.hosts): Promise<void> {
    const line = this.page.commands('install.sh            # on each host');
    await Promise.all(hosts.map(({ host }) => host.type(line)));
  }

  get load(): Load {
    return present(this.#load, 'there is load');
  }

  /** Runs shell lines on the first running host, with administrator permissions. */
  type(lines: string): Promise<string> {
    return this.machines.alive.host.type(lines, { KVORUM_PASSWORD: 'correct horse' });
  }

  /** Runs `kvorum` with these arguments. Returns its output, even if it fails. */
  command(words: string): Promise<string> {
    return this.type(`kvorum ${words} 2>&1 || true`);
  }

  /** Returns the process id of a program on a host. */
  pid(number: number, program: string): number {
    const { host } = this.machines.host(number);
    const [directory = ''] = readdirSync(host.path('/run/kvorum'));
    const text = readFileSync(host.path(`/run/kvorum/${directory}/${program}.json`), 'utf8');
    return (JSON.parse(text) as { readonly pid: number }).pid;
  }

  /** Waits until each of these services has at least two instances. */
  async untilRegistered(services: readonly string[]): Promise<void> {
    await this.machines.until(services.join(', '), async () => {
      const list = await this.command('service list');
      return services.every((name) => new RegExp(`^${name} +[23] `, 'm').test(list));
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#load?.[Symbol.dispose]();
    await this.machines[Symbol.asyncDispose]();
  }
}
