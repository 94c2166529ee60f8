import { join } from 'node:path';
import { LocalProcess } from '../../../cluster/local-process.ts';
import { programPath, spawnProcess } from '../../../cluster/spawn-process.ts';
import { isInNetworkNamespace } from '../faults/network-namespace.ts';

export interface StandaloneNodeOptions {
  /** Directory that holds the node's data directory `data` and its log. */
  readonly path: string;
  readonly address: string;
  readonly flags: readonly string[];
}

/** A node that is started with just its directory and address, as the manual tells operators to do. */
export class StandaloneNode implements AsyncDisposable {
  readonly address: string;
  readonly #process: LocalProcess;
  readonly #onExit = (): void => void this.#process.kill();

  constructor({ path, address, flags }: StandaloneNodeOptions) {
    this.address = address;
    const title = `the node at ${address}`;
    const logPath = join(path, 'node.log');
    this.#process = new LocalProcess({ title, path: join(path, 'process.json'), logPath });
    const command = [process.execPath, programPath(), 'node', '--dir', join(path, 'data')];
    this.#process.record(
      spawnProcess({
        title,
        command: [...command, '--address', address, ...flags],
        logPath,
        // This node has no certificate, and in a private network namespace it listens beyond loopback.
        environment: {
          ...process.env,
          KVORUM_CA: undefined,
          KVORUM_TRUSTED_NETWORK: String(isInNetworkNamespace()),
        },
      }),
    );
    process.on('exit', this.#onExit);
  }

  /** Throws, with the last lines of its log, if the node has exited. */
  requireLiving(): void {
    this.#process.requireLiving();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.kill();
    process.off('exit', this.#onExit);
  }
}
