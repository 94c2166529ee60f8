import { onTestFinished } from 'vitest';
import { type EtcdOptions, serveEtcd } from '../../../src/apps/etcd/serve-etcd.ts';
import type { RunningServer } from '../../../src/apps/shared/running-server.ts';
import { memoryStore, type MemoryStore } from '../../../src/testing/memory/memory-store.ts';

/** A response of the JSON gateway. */
export interface JsonReply {
  readonly status: number;
  // oxlint-disable-next-line typescript/no-explicit-any -- tests compare it with what they expect
  readonly body: any;
}

/** An etcd-compatible server with an in-memory store. It is closed at the end of the test. */
export class EtcdFixture {
  readonly server: RunningServer;
  readonly store: MemoryStore;
  /** Unexpected errors that the server reported as bugs. */
  readonly bugs: unknown[];

  private constructor(server: RunningServer, store: MemoryStore, bugs: unknown[]) {
    this.server = server;
    this.store = store;
    this.bugs = bugs;
  }

  static async start(options: Partial<EtcdOptions> = {}): Promise<EtcdFixture> {
    const store = memoryStore();
    const bugs: unknown[] = [];
    const server = await serveEtcd({
      client: store,
      connect: () => store,
      signals: false,
      onBug: (error) => bugs.push(error),
      ...options,
    });
    onTestFinished(async () => {
      await server.close();
      await store.close();
    });
    return new EtcdFixture(server, store, bugs);
  }

  /** `host:port` for clients. */
  get address(): string {
    return new URL(this.server.url).host;
  }

  /** Makes a call through the JSON gateway. */
  async json(
    path: string,
    body: unknown,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<JsonReply> {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const response = await fetch(new URL(path, this.server.url), { method: 'POST', body: text, headers });
    return { status: response.status, body: await response.json() };
  }
}
