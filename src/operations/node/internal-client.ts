import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Client, connect } from '../../client/client.ts';
import { OPERATOR_FILE } from '../../node/auth/login-tokens.ts';
import type { RunningNode } from '../../node/running-node.ts';
import type { TlsSettings } from '../../node/tls/tls-settings.ts';
import { clientTlsOf } from './tls-options.ts';

export interface InternalClientOptions {
  /** Data directory of the node. */
  readonly dir: string;
  readonly tls: TlsSettings | undefined;
}

const TIMEOUT_MS = 5_000;

/**
 * The client through which a joined node sends requests to its own cluster. If authentication is enabled, the node
 * receives a token once it has replicated the cluster's records, and the client uses that token from then on.
 */
export class InternalClient implements AsyncDisposable {
  readonly #node: RunningNode;
  readonly #tls: TlsSettings | undefined;
  readonly #tokenFile: string;
  #hasToken: boolean;
  #client: Client;

  constructor(node: RunningNode, { dir, tls }: InternalClientOptions) {
    this.#node = node;
    this.#tls = tls;
    this.#tokenFile = join(dir, OPERATOR_FILE);
    this.#hasToken = existsSync(this.#tokenFile);
    this.#client = this.#open();
  }

  /** Returns the client to use for the next calls. */
  async current(): Promise<Client> {
    if (!this.#hasToken && existsSync(this.#tokenFile)) {
      this.#hasToken = true;
      await this.#client.close();
      this.#client = this.#open();
    }
    return this.#client;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#client.close();
  }

  #open(): Client {
    return connect([this.#node.address, ...this.#node.members.map(({ address }) => address)], {
      name: 'kvorum node --join',
      operator: true,
      timeoutMs: TIMEOUT_MS,
      tls: clientTlsOf(this.#tls),
      ...(this.#hasToken && { tokenFile: this.#tokenFile }),
    });
  }
}
