import { readFileSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { lastLines } from '../../../../cluster/last-lines.ts';
import { CONTROL_SOCKET, type Host } from './host.ts';
import { SupervisedUnit } from './supervised-unit.ts';
import { parseUnit, type Unit } from './unit-file.ts';

const UNITS = '/etc/systemd/system';

/** Emulates systemd on one host: runs the host's units according to their rules. */
export class Supervisor {
  readonly #host: Host;
  readonly #copy: (directory: string, address: string) => void;
  readonly #units = new Map<string, SupervisedUnit>();
  readonly #enabled = new Set<string>();
  readonly #controlServer: Server;

  /** @param copy - copies one of the operator's directories to the host with this address */
  constructor(host: Host, copy: (directory: string, address: string) => void) {
    this.#host = host;
    this.#copy = copy;
    rmSync(host.path(CONTROL_SOCKET), { force: true });
    this.#controlServer = createServer((request, response) => void this.#respond(request, response));
    this.#controlServer.listen(host.path(CONTROL_SOCKET));
  }

  unit(name: string): SupervisedUnit {
    const known = this.#units.get(name);
    if (known !== undefined) return known;
    const unit = new SupervisedUnit(this.#host, this.#read(name));
    this.#units.set(name, unit);
    return unit;
  }

  /** Whether a unit is enabled, so that it starts at boot. */
  runs(name: string): boolean {
    return this.#enabled.has(name);
  }

  /** Starts the enabled units, as the host does at boot. */
  async boot(): Promise<void> {
    for (const name of this.#enabled) {
      await this.unit(name).stop();
      this.unit(name).start();
    }
  }

  /** Returns the last lines that each unit printed. */
  lastLines(): string {
    return Array.from(this.#units, ([name, { log }]) => `${name}:\n${lastLines(log, 20)}`).join('\n');
  }

  /** Stops all units, and waits until no process is left. */
  async end(): Promise<void> {
    await Promise.all(Array.from(this.#units.values(), (unit) => unit.stop()));
    this.#controlServer.close();
  }

  /** Kills every process immediately, without restarting any. */
  cutPower(): void {
    for (const unit of this.#units.values()) unit.cutPower();
  }

  #read(name: string): Unit {
    return parseUnit(name, readFileSync(this.#host.path(`${UNITS}/${name}.service`), 'utf8'));
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      const words = (await text(request)).split(' ');
      if (request.url === '/systemctl') await this.#systemctl(words);
      else {
        const [, directory = '', destination = ''] = /^-r (\S+) (\S+):$/.exec(words.join(' ')) ?? [];
        this.#copy(directory, destination);
      }
      response.end();
    } catch (error) {
      console.error(error);
      response.writeHead(500).end();
    }
  }

  async #systemctl([verb = '', ...args]: readonly string[]): Promise<void> {
    const names = args.filter((word) => !word.startsWith('-'));
    const units = names.map((name) => this.unit(name));
    const isNow = args.includes('--now');
    switch (verb) {
      case 'daemon-reload':
        for (const [name, unit] of this.#units) unit.unit = this.#read(name);
        return;
      case 'enable':
        for (const name of names) this.#enabled.add(name);
        if (isNow) for (const unit of units) unit.start();
        return;
      case 'disable':
        for (const name of names) this.#enabled.delete(name);
        if (isNow) await Promise.all(units.map((unit) => unit.stop()));
        return;
      case 'stop':
      case 'restart':
        await Promise.all(units.map((unit) => unit.stop()));
        if (verb === 'restart') for (const unit of units) unit.start();
        return;
      case 'start':
      case 'reload-or-restart':
        for (const unit of units) {
          if (unit.isFinished || verb === 'start') unit.start();
          else unit.reload();
        }
        return;
      default:
        throw new Error(`unknown: systemctl ${verb}`);
    }
  }
}
