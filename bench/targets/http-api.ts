import { programPath } from '../../cluster/spawn-process.ts';
import { PROGRAM_KINDS } from '../../cluster/supervisor/program-kinds.ts';
import { waitUntil } from '../../cluster/wait-until.ts';
import { API_READY_MS, ApiTarget } from './api-target.ts';
import { pidsOf, ServerProcess } from './server-process.ts';

/** Three Kvorum nodes, and one process of the HTTP API as `kvorum up` starts it. */
export class HttpApiTarget extends ApiTarget {
  readonly #servers: ServerProcess[] = [];
  #url = '';

  get pids(): readonly number[] {
    return [...this.store.pids, ...pidsOf(this.#servers)];
  }

  async start(): Promise<void> {
    await this.store.start();
    const { client } = this.store;
    const { heapFlags = [], words } = PROGRAM_KINDS.api;
    const flags = ['--port', '0', '--endpoints', client.endpoints.join(',')];
    this.#servers.push(
      new ServerProcess(process.execPath, [...heapFlags, programPath(), ...words, ...flags]),
    );
    const { port } = await waitUntil(
      { what: 'the HTTP API', timeoutMs: API_READY_MS },
      async () => (await client.registry.lookup('kvorum-api'))[0],
    );
    this.#url = `http://127.0.0.1:${port}`;
  }

  /** Returns the URL of the API, which calls the leader. */
  async leaderEndpoint(): Promise<string> {
    return this.#url;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.kill()));
    await this.store.stop();
  }
}
