import { present } from '../../../../src/lib/base/assert.ts';
import { freePorts } from '../../../support/free-ports.ts';

/** Name and ports on which a host's processes listen. All hosts of a test share 127.0.0.1. */
export interface HostAddress {
  /** Name of the host, which only the hosts of the test can resolve. */
  readonly name: string;
  readonly node: number;
  readonly gateway: number;
  readonly http: number;
  readonly shop: number;
  readonly service: number;
}

/** Hosts of the manual: 10.0.0.1 to 10.0.0.3, and 10.0.0.4 for one that moves. */
const COUNT = 4;
const PORTS_EACH = 5;
const ADDRESS = /10\.0\.0\.(\d)/g;

/** Maps the addresses in the manual to names and ports on the test machine. */
export class SiteAddresses {
  readonly #addresses: readonly HostAddress[];

  private constructor(addresses: readonly HostAddress[]) {
    this.#addresses = addresses;
  }

  static async find(): Promise<SiteAddresses> {
    const ports = await freePorts(COUNT * PORTS_EACH);
    return new SiteAddresses(
      Array.from({ length: COUNT }, (_, at) => {
        const [node = 0, gateway = 0, http = 0, shop = 0, service = 0] = ports.slice(at * PORTS_EACH);
        return { name: `kv${at + 1}`, node, gateway, http, shop, service };
      }),
    );
  }

  /** Returns the address of the host that has this number in the manual. */
  of(number: number): HostAddress {
    return present(this.#addresses[number - 1], `there is a place for host ${number}`);
  }

  get names(): readonly string[] {
    return [...this.#addresses.map(({ name }) => name), 'app.example.org'];
  }

  /** Substitutes the test's addresses into commands from the manual. */
  substitute(lines: string): string {
    const withPort = (text: string): string =>
      text.replaceAll(ADDRESS, (_, number: string) => nodeOf(this.of(Number(number))));
    return lines
      .replaceAll(/--hosts \S+|10\.0\.0\.\d:7401/g, (text) => withPort(text.replaceAll(':7401', '')))
      .replaceAll(/s\/10\.0\.0\.\d\/10\.0\.0\.\d\//g, (text) => `${withPort(text)}; ${text}`)
      .replaceAll(ADDRESS, 'kv$1');
  }

  /** Returns environment variables that make a host's processes use its test ports instead of those in its files. */
  variables(address: HostAddress): Readonly<Record<string, string>> {
    const host = '127.0.0.1';
    return {
      KVORUM_HOST: address.name,
      KVORUM_LISTEN: `${host}:${address.node}`,
      KVORUM_GATEWAY_HOST: host,
      KVORUM_GATEWAY_PORT: String(address.gateway),
      KVORUM_GATEWAY_HTTP_PORT: String(address.http),
      KVORUM_GATEWAY_METRICS_PORT: '0',
      // The test's clients fail over to the next gateway themselves, so no load balancer needs the usual notice period.
      KVORUM_GATEWAY_NOTICE: '1s',
      KVORUM_SHOP_HOST: host,
      KVORUM_SHOP_PORT: String(address.shop),
      KVORUM_RUN_PORT: String(address.service),
    };
  }

  /** Returns the curl configuration that directs requests to a host's gateway. */
  curlSettings({ gateway }: HostAddress): string {
    return `connect-to = "app.example.org:443:127.0.0.1:${gateway}"\n`;
  }
}

/** Returns the address of a host's node, as the configuration names it. */
export function nodeOf({ name, node }: HostAddress): string {
  return `${name}:${node}`;
}
