import { expect, test } from 'vitest';
import { command, defineMachine } from '../../../../src/core/machine/framework/define-machine.ts';
import { field } from '../../../../src/core/machine/framework/field.ts';
import type { AnyMachine } from '../../../../src/core/machine/framework/machine.ts';
import type { MachineStatus } from '../../../../src/core/machine/root/versions/machines-requests.ts';
import type { ReplicaReply } from '../../../../src/core/replica/shared/output.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { walletV0, walletV1, walletV2 } from '../../../testing/simulation/faults/wallet-upgrade.ts';
import { members, ReplicaCluster } from '../replica-cluster.ts';

/** A cluster whose nodes can be restarted with another module of one state machine. */
class Deployment {
  readonly cluster = new ReplicaCluster();
  readonly #name: string;
  readonly #session: number;
  #sequence = 0;

  constructor(machine: AnyMachine) {
    this.#name = machine.name;
    this.deploy(machine, members, 60);
    this.#session = this.cluster.open();
  }

  deploy(machine: AnyMachine | undefined, ids: readonly NodeId[], ticks = 60): void {
    for (const id of ids) {
      this.cluster.node(id).machines = machine === undefined ? [] : [machine];
      this.cluster.node(id).restart();
      this.cluster.introduce(id);
    }
    this.cluster.tick(ticks);
  }

  lead(to: NodeId): void {
    while (this.cluster.leader.replica.status().id !== to) {
      this.cluster.ask(this.cluster.leader, (caller) => ({ kind: 'transfer', caller, to }));
      this.cluster.tick(5);
    }
  }

  send(body: object, machine: string = this.#name): ReplicaReply {
    const sequence = ++this.#sequence;
    return this.cluster.command(machine, body, { id: this.#session, sequence, ackedBelow: sequence });
  }

  status(id: NodeId = 1): MachineStatus | undefined {
    return this.cluster.node(id).replica.status().machines[0];
  }
}

const refusal = (text: string): object => ({
  code: 'VERSION_UNSUPPORTED',
  message: expect.stringContaining(text) as string,
});
const open = command({ fields: {}, apply: () => ({ result: 'open' }) });
const before = defineMachine({ name: 'tickets', commands: { open }, queries: {} });
const after = defineMachine({
  name: 'tickets',
  commands: {
    open: command({ fields: { urgent: field.optional(field.boolean()) }, apply: () => ({ result: 'open' }) }),
    close: command({ fields: {}, apply: () => ({ result: 'closed' }) }),
  },
  queries: {},
});

test('without a version, a new command or field is refused until every member knows it', () => {
  const site = new Deployment(before);
  site.deploy(after, [1, 2]);
  site.lead(1);
  site.cluster.tick(5);
  const part = { kind: 'command', machine: 'tickets', body: { kind: 'close' } };
  const txn = { kind: 'txn', compare: [], success: [part], failure: [] };
  expect(site.send({ kind: 'close' })).toMatchObject(refusal('node 3 runs an older module'));
  expect(site.send(txn, 'kvorum-txn')).toMatchObject(refusal('accepts close once'));
  expect(site.send({ kind: 'open', urgent: true })).toMatchObject(refusal('accepts open.urgent once'));
  expect(site.send({ kind: 'open' })).toMatchObject({ result: 'open' });
  site.deploy(after, [3]);
  site.cluster.cut.add(3);
  site.lead(2);
  expect(site.send({ kind: 'close' })).toMatchObject({ result: 'closed' });
});

test('a rolled-back member keeps running until the log has a command that it lacks', () => {
  const site = new Deployment(after);
  site.lead(1);
  site.deploy(before, [3]);
  expect(site.send({ kind: 'close' })).toMatchObject(refusal('node 3 runs an older module'));
  expect(site.cluster.node(3).outdated).toBe(false);
  site.cluster.cut.add(3);
  site.cluster.give(site.cluster.leader, { kind: 'peer-lost', peer: 3 });
  const { index } = site.send({ kind: 'close' }) as { readonly index: number };
  site.cluster.cut.clear();
  site.cluster.tick(10);
  expect(site.cluster.node(3).outdated).toBe(true);
  expect(site.cluster.node(3).replica.status()).toMatchObject({
    appliedIndex: index - 1,
    outdatedModule: `log entry ${index} uses close of the state machine tickets, which this node's module does not know`,
  });
  site.deploy(undefined, [3]);
  expect(site.cluster.node(3).replica.status().outdatedModule).toContain('which this node does not run');
  site.deploy(after, [3]);
  expect(site.cluster.node(3).replica.applied.index).toBeGreaterThanOrEqual(index);
});

test('a version waits for a member that is down and for a learner, and is final once active', () => {
  const site = new Deployment(walletV1);
  expect(site.status()).toMatchObject({ version: 1, activeVersion: 1, isRolledOut: true });
  site.cluster.cut.add(3);
  site.deploy(walletV2, [1, 2], 120);
  expect(site.send({ kind: 'empty', who: 'a' })).toMatchObject(refusal('node 3 does not respond'));
  site.cluster.join(4);
  site.deploy(walletV1, [4], 1);
  const change = {
    changes: [{ kind: 'add-learner', member: { id: 4, address: 'node-4', incarnation: '' } }],
    transition: 'auto',
  } as const;
  site.cluster.ask(site.cluster.leader, (caller) => ({ kind: 'change-members', caller, change }));
  site.cluster.cut.clear();
  site.deploy(walletV2, [3]);
  expect(site.send({ kind: 'empty', who: 'a' })).toMatchObject(refusal('node 4 runs an older module'));
  expect(site.status()).toMatchObject({ version: 2, activeVersion: 1, isRolledOut: false });
  site.deploy(walletV2, [4]);
  expect(site.send({ kind: 'empty', who: 'a' })).toMatchObject({ result: 0 });
  site.deploy(walletV1, [4]);
  expect(site.cluster.node(4).outdated).toBe(true);
  expect(site.cluster.node(4).replica.status().outdatedModule).toBe(
    "version 2 of the state machine wallet is active, and this node's module has only version 1",
  );
});

test('a migration continues after a failover, a restart and a snapshot', () => {
  const site = new Deployment(walletV0);
  for (let at = 100; at < 700; at++) site.send({ kind: 'pay', who: `w${at}`, euros: 1 });
  site.deploy(walletV2, members, 1);
  while (site.status()?.activeVersion !== 2) site.cluster.tick(1);
  site.lead(1);
  site.cluster.cut.add(3);
  for (let at = 600; at < 700; at++)
    expect(site.send({ kind: 'pay', who: `w${at}`, euros: 1 })).toMatchObject({ result: 2 });
  site.cluster.tick(10);
  site.cluster.cut.clear();
  site.deploy(walletV2, [1], 50);
  expect(site.status(2)?.recordsToMigrate).toBeGreaterThan(0);
  site.cluster.tick(250);
  for (const id of members) {
    const values = [
      ...site.cluster.node(id).replica.records.space('wallet').range<{ cents: number }>('', undefined),
    ];
    expect(values.reduce((sum, [, { cents }]) => sum + cents, 0)).toBe(70_000);
  }
});

test('a migration that fails its dry run activates nothing, so the modules can be rolled back', () => {
  const site = new Deployment(walletV0);
  site.send({ kind: 'pay', who: 'ada', euros: 1 });
  site.deploy({ ...walletV1, migrations: { 1: () => new Date(0) } }, members);
  expect(site.cluster.leader.replica.status().failedMigrations).toMatchObject([
    { key: 'ada', version: 1, isActive: false },
  ]);
  expect(site.send({ kind: 'pay', who: 'ada', euros: 1 })).toMatchObject({ result: 2 });
  site.deploy(walletV0, members);
  expect(site.send({ kind: 'pay', who: 'ada', euros: 1 })).toMatchObject({ result: 3 });
  expect(site.cluster.leader.replica.status().failedMigrations).toEqual([]);
});

test('a module that lacks the definition for the active version refuses to apply', () => {
  const site = new Deployment(walletV1);
  site.deploy({ ...walletV2, previous: walletV0 }, [3]);
  expect(site.cluster.node(3).replica.status().outdatedModule).toContain('has no `previous` definition');
});
