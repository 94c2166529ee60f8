import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { shell } from '../../../support/shell.ts';

/**
 * A network that only its namespaces see: a switch, and one link to each host. It can therefore use the addresses from
 * the manual.
 */
export class SiteNetwork implements Disposable {
  readonly #prefix: string;
  readonly #names: string[] = [];

  /** @param name - prefix of the namespace names */
  constructor(name: string) {
    this.#prefix = `${name}-${randomBytes(2).toString('hex')}`;
  }

  /** Creates the switch. */
  async open(): Promise<void> {
    await this.#add(this.#switch);
    await this.#onSwitch('link', 'add', 'bridge', 'type', 'bridge');
    await this.#onSwitch('link', 'set', 'bridge', 'up');
  }

  /** Connects a new host with an address, and returns its namespace. */
  async connect(address: string): Promise<string> {
    const port = `port${this.#names.length}`;
    const name = `${this.#prefix}-${this.#names.length}`;
    await this.#add(name);
    await this.#onSwitch('link', 'add', port, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', name);
    await this.#onSwitch('link', 'set', port, 'master', 'bridge', 'up');
    await shell('ip', '-n', name, 'link', 'set', 'lo', 'up');
    await this.comeUp(name, address);
    return name;
  }

  /** Drops all packets between a host and the others. Neither side is notified. */
  async cut(name: string): Promise<void> {
    await this.#onSwitch('link', 'set', this.#port(name), 'nomaster');
  }

  async heal(name: string): Promise<void> {
    await this.#onSwitch('link', 'set', this.#port(name), 'master', 'bridge');
  }

  /** Removes all addresses from a host, as before its network has come up. */
  async goDown(name: string): Promise<void> {
    await shell('ip', '-n', name, 'address', 'flush', 'dev', 'eth0');
    await shell('ip', '-n', name, 'link', 'set', 'eth0', 'down');
  }

  async comeUp(name: string, address: string): Promise<void> {
    const subnet = address.includes(':') ? [`${address}/64`, 'nodad'] : [`${address}/24`];
    await shell('ip', '-n', name, 'address', 'add', ...subnet, 'dev', 'eth0');
    await shell('ip', '-n', name, 'link', 'set', 'eth0', 'up');
  }

  [Symbol.dispose](): void {
    for (const name of this.#names.splice(0)) execFileSync('ip', ['netns', 'delete', name]);
  }

  get #switch(): string {
    return `${this.#prefix}-switch`;
  }

  #port(name: string): string {
    return `port${this.#names.indexOf(name)}`;
  }

  async #add(name: string): Promise<void> {
    await shell('ip', 'netns', 'add', name);
    this.#names.push(name);
  }

  async #onSwitch(...args: readonly string[]): Promise<void> {
    await shell('ip', '-n', this.#switch, ...args);
  }
}
