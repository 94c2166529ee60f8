import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { AgentDirectory } from '../../../src/apps/consul/agent/agent-directory.ts';
import { DRAIN_REASON } from '../../../src/apps/consul/catalog/check-shapes.ts';
import { run } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import type { ConsulAgent, ConsulFixture } from './consul-fixture.ts';

export const REGISTER = '/v1/agent/service/register';
export const REJECTED: object = { Tags: ['x'.repeat(2_000)] };
export const DB = {
  Name: 'db',
  Port: 5432,
  Check: { CheckID: 'alive', TTL: '1h', Status: 'passing' },
} as const;
export const STEP_KINDS = [
  'drain',
  'failure',
  'service',
  'host',
  'register',
  'check',
  'restart',
  'kill',
  'outage',
  'full',
  'remove',
  'expire',
] as const;

/**
 * `isOn` starts or ends a state. For `register` it says whether the update is valid, and for `check` whether it fails.
 * `remove` deregisters another service, or registers it. `expire` restarts the agent after a TTL, or within it.
 */
export type Step = readonly [kind: (typeof STEP_KINDS)[number], isOn: boolean];

/** Runs the steps at an agent, and compares it and the registry with a model whenever the cluster is up. */
export async function checkAgentModel(fixture: ConsulFixture, steps: readonly Step[]): Promise<void> {
  const directory = temporaryDirectory();
  const model = new AgentModel(fixture, await fixture.agent({ directory }), directory);
  const all: readonly Step[] = [['register', true], ...steps, ['outage', false], ['full', false]];
  for (const [at, step] of all.entries()) {
    await model.perform(step, at + 1);
    await model.compare();
  }
  await model.agent.stop();
}

class AgentModel {
  agent: ConsulAgent;
  readonly #fixture: ConsulFixture;
  #directory: string;
  readonly #is = {
    drain: false,
    failure: false,
    service: false,
    host: false,
    check: false,
    outage: false,
    full: false,
    remove: true,
  };
  #port = 0;
  /** An agent that has started in an outage cannot authorize changes until the cluster is back. */
  #isReadOnly = false;

  constructor(fixture: ConsulFixture, agent: ConsulAgent, directory: string) {
    this.#fixture = fixture;
    this.agent = agent;
    this.#directory = directory;
  }

  /** @param number - makes each update differ from the earlier ones */
  async perform([kind, isOn]: Step, number: number): Promise<void> {
    const is = this.#is;
    this.#isReadOnly &&= is.outage;
    if (this.#isReadOnly && kind !== 'outage' && kind !== 'kill') return;
    if (kind === 'restart' || kind === 'kill') {
      if (kind === 'kill' || is.outage) this.#directory = await this.agent.kill(this.#directory);
      else await this.agent.stop();
      await this.#startAgent();
    } else if (kind === 'outage' || kind === 'full') {
      if (is[kind] === isOn || (kind === 'full' && is.outage)) return;
      is[kind] = isOn;
      await this.#waitForCatalogCopy();
      await (is.outage ? this.#fixture.cluster.stop(1) : this.#fixture.restart({ isFull: is.full }));
    } else if (kind === 'remove') {
      // A registration that the store may refuse has no certain result.
      if (!isOn && is.full) return;
      await (isOn
        ? this.agent.put('/v1/agent/service/deregister/web')
        : this.agent.put(REGISTER, { Name: 'web' }));
      is.remove = isOn;
    } else if (kind === 'expire') {
      await this.#restartLater(isOn ? 61 : 40);
      is.failure = isOn;
    } else if (kind === 'register') {
      await Promise.all(
        [1, 2, 3].map(() => this.agent.put(REGISTER, { ...DB, Port: number, ...(!isOn && REJECTED) })),
      );
      if (isOn && !is.full) {
        is.drain = false;
        this.#port = number;
      }
    } else if (kind === 'check') {
      const check = { Name: 'extra', ServiceID: 'db', TTL: '1h', Notes: String(number) };
      const { status } = await this.agent.put('/v1/agent/check/register', {
        ...check,
        Status: isOn ? 'critical' : 'passing',
      });
      // A check is invalid for as long as an invalid update is pending.
      if (!is.full && !(is.outage && status === 400)) is.check = isOn;
    } else {
      await this.#toggle(kind, isOn);
      // Unless the host is in maintenance mode, that request ends the mode of its services.
      if (kind === 'host' && !isOn && !is.host) is.service = false;
      is[kind] = isOn;
    }
  }

  /** Renews the TTL of an hour, kills the agent, and starts it as if some minutes had passed. */
  async #restartLater(minutes: number): Promise<void> {
    await this.#toggle('failure', false);
    this.#directory = await this.agent.kill(this.#directory);
    const directory = new AgentDirectory(this.#directory);
    const stored = (await directory.read(expect.unreachable)).find(
      ({ definition }) => definition.id === 'db',
    )!;
    const alive = stored.deadlines!['alive']! - minutes * 60_000;
    await directory.save({ ...stored, deadlines: { ...stored.deadlines, alive } });
    await this.#startAgent();
  }

  async #startAgent(): Promise<void> {
    this.#isReadOnly = this.#is.outage;
    this.agent = await this.#fixture.agent({ directory: this.#directory });
    // In an outage, the list fails if the copy does not show that callers may see each of its services.
    const isListUnknown = this.#is.outage && !this.#is.remove && !(await this.#hasInCatalogCopy('web'));
    const path = isListUnknown ? '/v1/agent/service/db' : '/v1/agent/services';
    await this.agent.until(path, ({ status, text }) => status === 200 && text.includes('"db"'));
  }

  /** An agent that starts in an outage shows only the services of this copy, which it saves once a second. */
  async #waitForCatalogCopy(): Promise<void> {
    await until('db in the copy of the catalog', () => this.#hasInCatalogCopy('db'));
  }

  async #hasInCatalogCopy(service: string): Promise<boolean> {
    const text = await readFile(join(this.#directory, 'catalog.json'), 'utf8').catch(() => '');
    return text.includes(`"${service}"`);
  }

  async #toggle(kind: 'drain' | 'failure' | 'service' | 'host', isOn: boolean): Promise<void> {
    if (kind === 'drain' && !this.#is.outage) {
      const flags = ['--agent', this.agent.server.url, '--yes', ...(isOn ? [] : ['--undo'])];
      const endpoints = [this.#fixture.cluster.address(1)];
      expect(await run(['service', 'drain', 'db', 'db', ...flags], { endpoints })).toMatchObject({
        status: 0,
      });
      return;
    }
    const paths = {
      drain: `service/maintenance/db?enable=${isOn}&reason=${encodeURIComponent(DRAIN_REASON)}`,
      failure: `check/${isOn ? 'fail' : 'pass'}/alive`,
      service: `service/maintenance/db?enable=${isOn}`,
      host: `maintenance?enable=${isOn}`,
    };
    expect(await this.agent.put(`/v1/agent/${paths[kind]}`)).toMatchObject({ status: 200 });
  }

  async compare(): Promise<void> {
    const { drain, failure, service, host, check, outage } = this.#is;
    if (outage) return;
    await until('the response to all updates', async () => {
      const stored = await new AgentDirectory(this.#directory).read(expect.unreachable);
      return stored.every(({ updates }) => updates === undefined);
    });
    await expect
      .poll(() => this.#fixture.client.registry.lookup('web'))
      .toHaveLength(this.#is.remove ? 0 : 1);
    await expect.poll(() => new AgentDirectory(this.#directory).readRemovals(() => undefined)).toEqual([]);
    expect((await this.agent.request('/v1/agent/services')).body.db).toMatchObject({
      Port: this.#port,
      Tags: [],
    });
    const { body } = await this.agent.request('/v1/agent/checks');
    expect('_service_maintenance:db' in body).toBe(drain || service);
    expect([body.alive.Status === 'critical', body.extra?.Status === 'critical']).toEqual([failure, check]);
    const health = failure || check ? 'critical' : 'passing';
    const status = drain || service || host ? 'draining' : health;
    await expect
      .poll(() => this.#fixture.client.registry.lookup('db'))
      .toMatchObject([{ status, port: this.#port }]);
  }
}
