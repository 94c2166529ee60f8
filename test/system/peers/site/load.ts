import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { present } from '../../../../src/lib/base/assert.ts';
import { until } from '../../../support/until.ts';
import { ROOT } from '../../manual/pages.ts';
import type { Host } from './host.ts';
import type {
  LoadMetrics,
  LoadRequest,
  LoadSite,
  PaidOrders,
  ClientTimeouts,
  SiteState,
} from './load-messages.ts';

/** Clients that use everything that a site serves, running in a separate process. */
export class Load implements Disposable {
  readonly #process: ChildProcess;

  private constructor(process: ChildProcess) {
    this.#process = process;
  }

  /** @param host - a host that can resolve the names of all hosts */
  static start(host: Host, site: LoadSite): Load {
    const program = join(ROOT, 'test/system/peers/site/site-load.ts');
    const [execPath, ...execArgv] = host.enter([process.execPath]);
    return new Load(fork(program, [JSON.stringify(site)], { execPath, execArgv }));
  }

  /** Waits until the clients have started this many more calls of each kind, at 20 per second. */
  async calls(count: number): Promise<void> {
    await this.#ask({ kind: 'count', count });
  }

  /** Sets the timeouts of later calls. */
  async setTimeouts(timeouts: ClientTimeouts): Promise<void> {
    await this.#ask({ kind: 'patience', timeouts });
  }

  /** Returns the metrics of the calls started since the last report, once all of them have finished. */
  async metrics(): Promise<LoadMetrics> {
    return (await this.#ask({ kind: 'figures' })) as LoadMetrics;
  }

  /** Number of the node that leads. */
  async leader(): Promise<number> {
    const { leader } = (await this.#ask({ kind: 'state' })) as SiteState;
    return present(leader, 'the site has a leader');
  }

  /** Waits until all instances of each service are back. */
  async untilServing(): Promise<void> {
    await until('all instances of each service', async () => {
      const { missing } = (await this.#ask({ kind: 'state' })) as SiteState;
      return missing === 0 || undefined;
    });
  }

  /** Looks up each order that was paid, and reports those that are lost. */
  async orders(): Promise<PaidOrders> {
    return (await this.#ask({ kind: 'orders' })) as PaidOrders;
  }

  async #ask(request: LoadRequest): Promise<unknown> {
    const response = once(this.#process, 'message');
    this.#process.send(request);
    const [message] = await response;
    return message;
  }

  [Symbol.dispose](): void {
    this.#process.kill('SIGKILL');
  }
}
