import { type Fault, injectFault } from '../../../support/virtual/inject-fault.ts';
import { idle } from '../../../support/virtual/virtual-process.ts';
import type { VirtualProxy } from '../../../support/virtual/virtual-proxy.ts';
import { Application } from './application.ts';
import type { CaseContext } from './case-context.ts';
import type { Plan, Step, TimedFault } from './plan.ts';
import { buildTopology, hostOfApp } from './topology.ts';
import { startWorker } from './workloads/jobs.ts';
import { runAction } from './workloads/run-action.ts';

/** With more faults at once, most calls would fail before they reach a node. */
const FAULTS_MAX = 2;
const POLL_MS = 50;

/** Runs the applications and faults of a plan. */
export class StepRunner {
  readonly apps: Application[] = [];
  readonly #context: CaseContext;
  readonly #plan: Plan;
  readonly #proxies: readonly (VirtualProxy | undefined)[];
  /** The functions that heal the current faults, oldest first. */
  readonly #heals = new Set<() => void>();
  readonly #closing: Promise<void>[] = [];

  constructor(context: CaseContext, plan: Plan) {
    this.#context = context;
    this.#plan = plan;
    this.#proxies = plan.apps.map(
      ({ topology }, at) => topology && buildTopology(topology, at, context.cluster),
    );
  }

  /** Starts the applications, each with a connection and a session. */
  async start(): Promise<void> {
    for (const at of this.#plan.apps.keys()) {
      const { process, client } = await this.#startApp(at);
      await process.call(() => client.kv.put('started', ''));
    }
  }

  untilDue({ afterMs, atRequest, app }: Step): Promise<void> {
    if (atRequest === undefined) return idle(afterMs);
    return Promise.race([idle(afterMs), this.apps[app]!.requests.untilKinds(atRequest)]);
  }

  async run({ app, act }: Step): Promise<void> {
    const { cluster, operator } = this.#context;
    if ('forMs' in act || 'node' in act) this.#context.isDisturbed = true;
    if ('forMs' in act) return this.#injectFor(act, app);
    switch (act.kind) {
      case 'restart-app':
        return this.#restartApp(app);
      case 'reload-proxies':
        return this.#proxies.forEach((proxy) => proxy?.reload());
      case 'refuse-retry':
        this.apps[app]!.requests.refusalMs = act.retryAfterMs;
        return;
      case 'compact':
        return void operator.compact();
      case 'transfer':
        return void operator.transfer(cluster.fromLeader(act.node).id);
      case 'demote':
      case 'replace':
        return void operator.changeMembers(act.kind, cluster.fromLeader(act.node).id);
      default:
        return runAction(this.apps[app]!, act);
    }
  }

  /** Waits until all faults have healed, and starts the lasting one unless it could cost a quorum or an only endpoint. */
  async heal(): Promise<void> {
    do await idle(POLL_MS);
    while (this.#heals.size > 0);
    const { cluster, operator, checker, world } = this.#context;
    const { lasting, apps, nodes } = this.#plan;
    world.log('healed');
    checker.healedMs = performance.now();
    if (lasting === undefined || operator.isChangingMembers) return;
    const hitsLastNode = 'node' in lasting && cluster.fromLeader(lasting.node).id === nodes;
    if (hitsLastNode && apps.some(({ hasOneEndpoint }) => hasOneEndpoint)) return;
    if (apps.some(({ topology }) => topology?.front === 'tunnel')) return;
    world.log(`lasting ${JSON.stringify(lasting)}`);
    this.#context.isDisturbed = true;
    this.#inject(lasting, 0);
  }

  async close(): Promise<void> {
    for (const app of this.apps) this.#closeApp(app);
    await Promise.all(this.#closing);
  }

  async #startApp(at: number): Promise<Application> {
    const process = this.#context.world.spawn(hostOfApp(at));
    const { hasOneEndpoint = false, topology: _, ...options } = this.#plan.apps[at]!;
    const proxy = this.#proxies[at];
    const endpoints = proxy
      ? [`${proxy.process.host}:80`]
      : this.#context.cluster.endpoints.slice(hasOneEndpoint ? -1 : 0);
    const app = await process.call(() => new Application(this.#context, endpoints, options));
    this.apps[at] = app;
    return app;
  }

  async #restartApp(at: number): Promise<void> {
    const former = this.apps[at]!;
    this.#closeApp(former);
    const app = await this.#startApp(at);
    if (former.hasWorker) app.process.run(() => startWorker(app));
  }

  #closeApp(app: Application): void {
    app.process.resume();
    this.#closing.push(app.process.call(() => app.close()));
  }

  #injectFor(fault: TimedFault, app: number): void {
    const [healOldest] = this.#heals;
    if (this.#heals.size >= FAULTS_MAX) healOldest?.();
    const undo = this.#inject(fault, app);
    const heal = (): void => {
      if (!this.#heals.delete(heal)) return;
      this.#context.world.log(`heal ${fault.kind}`);
      undo();
    };
    this.#heals.add(heal);
    setTimeout(heal, fault.forMs);
  }

  #inject(fault: Fault, app: number): () => void {
    const clients = this.apps.map(({ process }) => process);
    const proxies = this.#proxies.flatMap((proxy) => proxy?.process ?? []);
    return injectFault(fault, {
      cluster: this.#context.cluster,
      client: clients[app]!,
      proxy: this.#proxies[app]?.process,
      clients: [...clients, ...proxies],
    });
  }
}
