import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EventLog } from '../../src/node/event-log.ts';
import { startNode } from '../../src/node/node.ts';
import type { RunningNode } from '../../src/node/running-node.ts';
import type { Identity } from '../../src/node/storage/identity.ts';
import { identityOf } from '../../src/operations/node/join.ts';
import type { LaunchOptions } from '../../src/operations/node/launch-options.ts';
import { settingsFrom } from '../../src/operations/node/settings.ts';
import { freePorts } from '../support/free-ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const LOG: EventLog = { info: () => undefined, warn: () => undefined, error: () => undefined };

/** A node that joins as `kvorum node --join` does, with its own directory. */
export class Newcomer implements AsyncDisposable {
  readonly directory: string = temporaryDirectory();
  readonly #tokens: string = temporaryDirectory();
  readonly #port: number;
  node: RunningNode | undefined;

  private constructor(port: number) {
    this.#port = port;
  }

  static async create(): Promise<Newcomer> {
    const [port = 0] = await freePorts(1);
    return new Newcomer(port);
  }

  /** Joins the cluster, and gets a certificate. */
  async join(endpoints: string, token: string): Promise<Identity> {
    const identity = await identityOf(this.#flags(endpoints, token), LOG);
    if (identity === undefined) throw new Error('there is no place');
    return identity;
  }

  /** File with the certificate and the key. */
  get file(): string {
    return join(this.directory, 'node.pem');
  }

  /** Starts the node from its directory. */
  async start(identity: Identity): Promise<RunningNode> {
    this.node = await startNode(await settingsFrom(this.#flags(), identity));
    return this.node;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node?.stop();
  }

  #flags(endpoints?: string, token = ''): LaunchOptions {
    const tokenFile = join(this.#tokens, 'join.token');
    writeFileSync(tokenFile, token);
    return {
      dir: this.directory,
      port: this.#port,
      joinTimeout: 10_000,
      tickMs: 5,
      heartbeatMs: 25,
      electionMs: 200,
      ...(endpoints === undefined ? {} : { join: endpoints, tokenFile }),
    };
  }
}
