import { cpSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { present } from '../../../../src/lib/base/assert.ts';
import { shell } from '../../../support/shell.ts';
import { until } from '../../../support/until.ts';
import { Sweeper } from '../sweeper.ts';
import { HOME, Host } from './host.ts';
import { packInto } from './packed.ts';
import { SiteAddresses } from './site-addresses.ts';
import { Supervisor } from './supervisor.ts';

/** Kvorum's data directory. It is a separate file system, which a test can fill. */
export const DATA = '/var/lib/kvorum';
const DISK_SIZE = '512m';

export interface SiteHost {
  readonly host: Host;
  readonly supervisor: Supervisor;
}

/** Empty hosts that can lose their power and their disks. */
export class Machines implements AsyncDisposable {
  readonly hosts: SiteHost[] = [];
  readonly #sweeper = new Sweeper('site');
  #addresses: SiteAddresses | undefined;
  /** Numbers of the hosts that have no power. */
  readonly #down = new Set<number>();

  async open(): Promise<void> {
    // The disks of all hosts are in memory, because one real disk shared by three nodes stalls all of them while it is busy.
    await shell('mount', '-t', 'tmpfs', 'tmpfs', this.#sweeper.directory);
    this.#addresses = await SiteAddresses.find();
  }

  get addresses(): SiteAddresses {
    return present(this.#addresses, 'the machines are open');
  }

  /**
   * Adds an empty host, with the package file in the operator's home directory. Its installed programs are copied from
   * the first host.
   */
  async add(): Promise<SiteHost> {
    const [first] = this.hosts;
    const address = this.addresses.of(this.hosts.length + 1);
    const files = join(this.#sweeper.directory, address.name);
    const host = new Host({
      address,
      addresses: this.addresses,
      files,
      variables: this.#sweeper.variables,
      like: first?.host,
    });
    if (first === undefined) await packInto(host.path(HOME));
    else cpSync(first.host.path(`${HOME}/kvorum.tgz`), host.path(`${HOME}/kvorum.tgz`));
    mkdirSync(host.path(DATA));
    await shell('mount', '-t', 'tmpfs', '-o', `size=${DISK_SIZE}`, 'tmpfs', host.path(DATA));
    const added = { host, supervisor: this.#supervise(host) };
    this.hosts.push(added);
    return added;
  }

  #supervise(host: Host): Supervisor {
    return new Supervisor(host, (directory, name) => {
      const to = this.hosts.find((each) => each.host.address.name === name);
      const path = join(HOME, directory);
      cpSync(host.path(path), present(to, `there is ${name}`).host.path(path), { recursive: true });
    });
  }

  host(number: number): SiteHost {
    return present(this.hosts[number - 1], `there is host ${number}`);
  }

  /** First host that has power. */
  get alive(): SiteHost {
    return this.host([1, 2, 3].find((each) => !this.#down.has(each)) ?? 1);
  }

  /** Waits for a condition that should come about automatically. */
  async until(what: string, probe: () => Promise<boolean>): Promise<void> {
    try {
      await until(what, async () => ((await probe()) ? true : undefined));
    } catch (cause) {
      const logs = this.hosts.map(
        ({ host, supervisor }) => `${host.address.name}:\n${supervisor.lastLines()}`,
      );
      throw new Error(`${what} did not come\n${logs.join('\n')}`, { cause });
    }
  }

  /** Cuts the power of a host. */
  die(number: number): void {
    this.host(number).supervisor.cutPower();
    this.#down.add(number);
  }

  /** Boots a host again, with all its enabled units. */
  async boot(number: number): Promise<void> {
    await this.host(number).supervisor.boot();
    this.#down.delete(number);
  }

  /** Simulates the loss of a host and its disks. The replacement has the same address, and the operator's directories. */
  async replace(number: number): Promise<SiteHost> {
    this.die(number);
    const { host, supervisor } = this.host(number);
    await supervisor.end();
    for (const directory of ['/etc/kvorum', '/etc/xdg/kvorum'])
      rmSync(host.path(directory), { recursive: true });
    for (const name of readdirSync(host.path(DATA))) rmSync(host.path(join(DATA, name)), { recursive: true });
    this.#down.delete(number);
    const fresh = { host, supervisor: this.#supervise(host) };
    this.hosts[number - 1] = fresh;
    return fresh;
  }

  /** Kills everything immediately, and cleans up. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const { supervisor } of this.hosts) supervisor.cutPower();
    await this.#sweeper[Symbol.asyncDispose]();
  }
}
