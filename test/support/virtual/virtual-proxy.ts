import type { VirtualProcess } from './virtual-process.ts';
import type { VirtualSocket } from './virtual-socket.ts';
import { World } from './world.ts';

const CONNECT_MS = 1_000;

/** A TCP proxy on port 80: a tunnel with one target, and with several a round-robin load balancer without health checks. */
export class VirtualProxy {
  readonly process: VirtualProcess;
  /** The `Host` header of each connection's first request. */
  readonly hosts: Set<string | undefined> = new Set();
  readonly #targets: readonly { readonly host: string }[];
  readonly #clients = new Set<VirtualSocket>();
  #nextTarget = 0;

  constructor(host: string, targets: readonly { readonly host: string }[]) {
    this.process = World.current.spawn(host);
    this.#targets = targets;
    this.process.run(() =>
      World.current.network.listen(80, (client) => {
        this.#clients.add(client);
        client.on('error', () => undefined).once('close', () => this.#clients.delete(client));
        this.#forward(client, this.#nextTarget++, targets.length);
      }),
    );
  }

  /** Closes all connections. */
  reload(): void {
    this.process.run(() => this.#clients.forEach((client) => client.destroy()));
  }

  #forward(client: VirtualSocket, turn: number, attempts: number): void {
    if (attempts === 0 || client.destroyed) return void client.destroy();
    const node = World.current.network.connect(this.#targets[turn % this.#targets.length]!.host, 1);
    node.setTimeout(CONNECT_MS, () => node.destroy()).on('error', () => undefined);
    client.once('close', () => node.destroy());
    node.once('close', () =>
      node.connecting ? this.#forward(client, turn + 1, attempts - 1) : client.destroy(),
    );
    node.once('connect', () => {
      client.once('data', (head: Buffer) => this.hosts.add(/^host: (.*)\r$/im.exec(head.toString())?.[1]));
      client.pipe(node.setTimeout(0)).pipe(client);
    });
  }
}
