import { type Client, connect } from '../../../../src/client/client.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import type { NodeSettings } from '../../../../src/node/config.ts';
import { type LogFields, SILENT_LOG } from '../../../../src/node/event-log.ts';
import { identityOfJoinedNode } from '../../../../src/node/peers/join-directory.ts';
import type { RunningNode } from '../../../../src/node/running-node.ts';
import { offerSpare } from '../../../../src/operations/node/offer-spare.ts';
import { seekPromotion } from '../../../../src/operations/node/promotion.ts';
import { requestSlot } from '../../../../src/operations/node/request-slot.ts';
import { MemoryDirectory } from '../../../node/memory-storages.ts';
import { VIRTUAL_SETTINGS } from '../../../support/virtual/virtual-cluster.ts';
import { hostOfNode, VirtualNode } from '../../../support/virtual/virtual-node.ts';
import { idle } from '../../../support/virtual/virtual-process.ts';
import type { World } from '../../../support/virtual/world.ts';
import type { ShownMember, StepOutcome } from './membership-model.ts';
import { JOIN_HOURS, type Step } from './operator-steps.ts';

const HOUR_MS = 3_600_000;
const TIMEOUT_MS = 60_000;
/** Virtual time in which the cluster elects a leader, and that leader notices which members respond. */
const SETTLE_MS = 8_000;

/** A node with its flags and files, which outlive its process. */
interface Installation {
  readonly id: number;
  readonly disk: MemoryDirectory;
  host: number;
  /** `--after` in hours, if it has `--spare`. */
  flagHours?: number | undefined;
  acceptedTerms?: string;
  node?: VirtualNode;
}

/** Real nodes in a virtual world, which join and seek their roles with the code of `kvorum node`. */
export class OperatedCluster {
  readonly #world: World;
  readonly #installations = new Map<number, Installation>();
  #joins = 0;
  /** The warnings that no member is replaced, since the current step began. */
  #warnings: LogFields[] = [];
  readonly #log = {
    ...SILENT_LOG,
    warn: (event: string, fields: LogFields = {}): void => {
      if (event === 'no member replaced') this.#warnings.push(fields);
    },
  };

  constructor(world: World) {
    this.#world = world;
    const members = [1, 2, 3].map((id) => ({ id, address: addressOf(id) }));
    for (const { id } of members) this.#start({ id, host: id, disk: new MemoryDirectory() }, { members });
  }

  /** Takes a step, and waits until its effects are complete. */
  async take(step: Step): Promise<StepOutcome> {
    this.#warnings = [];
    const code = await codeOf(this.#withClient((client) => this.#act(client, step)));
    await this.settle();
    const [warning, ...others] = this.#warnings;
    if (others.length > 0) throw new Error(`more than one warning: ${JSON.stringify(this.#warnings)}`);
    return {
      ...(code !== undefined && { code }),
      ...(warning !== undefined && { remains: true }),
    };
  }

  /** Returns the error code of the dry run of a removal or a promotion. */
  check(kind: 'remove' | 'promote', id: number): Promise<string | undefined> {
    const request = { kind: 'member-check', changes: [{ kind, id }] } as const;
    return codeOf(this.#withClient(({ channel }) => channel.adminQuery(request, {}, () => undefined)));
  }

  settle(): Promise<void> {
    return idle(SETTLE_MS);
  }

  /** Also returns an entry without a role for each hold or spare that has no member. */
  show(): Promise<readonly ShownMember[]> {
    return this.#withClient(async (client) => {
      const [{ members }, { spares }, holds] = [
        await client.members.list(),
        await client.spares.list(),
        await client.members.holds(),
      ];
      return Array.from(new Set([...members, ...spares, ...holds].map(({ id }) => id)), (id) => {
        const { role = 'none', address = '' } = members.find((member) => member.id === id) ?? {};
        const afterMs = spares.find((spare) => spare.id === id)?.afterMs;
        const host = Number(/(\d+):/.exec(address)?.[1]);
        return {
          id,
          role,
          host,
          spareHours: afterMs && afterMs / HOUR_MS,
          isHeld: holds.some((hold) => hold.id === id),
        };
      });
    });
  }

  async #act(client: Client, step: Step): Promise<unknown> {
    switch (step.kind) {
      case 'join':
        return this.#join(step);
      case 'remove':
      case 'promote':
      case 'hold':
      case 'release':
        return client.members[step.kind](step.id);
      case 'spare':
        return client.spares.offer(step.id, { afterMs: step.hours * HOUR_MS });
      case 'spare-off':
        return client.spares.withdraw(step.id);
      case 'kill':
        return this.#installations.get(step.id)?.node?.shutDown('kill');
      case 'restart': {
        const installation = this.#installations.get(step.id)!;
        installation.node?.shutDown('kill');
        installation.host = step.host ?? installation.host;
        installation.flagHours &&= step.hours ?? installation.flagHours;
        return this.#start(installation);
      }
    }
  }

  async #join({ host, as, replaces, isRetried }: Extract<Step, { kind: 'join' }>): Promise<void> {
    const former = this.#installations.get(replaces ?? 0);
    if (former?.host === host) {
      former.node?.shutDown('kill');
      await this.settle();
    }
    const node = {
      address: addressOf(host),
      incarnation: `join-${++this.#joins}`,
      wantsVote: as === 'voter',
      replaces,
    };
    const request = () => this.#withClient((client) => requestSlot(client, node, this.#log));
    let slot = await request();
    if (isRetried === true) {
      // The retry is a second start of the process, which warns again.
      this.#warnings = [];
      slot = await request();
    }
    const disk = new MemoryDirectory();
    disk.identity = identityOfJoinedNode(slot, node);
    this.#start({ id: slot.id, host, disk, flagHours: as === 'spare' ? JOIN_HOURS : undefined });
  }

  #start(installation: Installation, founding: Pick<NodeSettings, 'members'> = {}): void {
    const { id, host, disk } = installation;
    // Only a removed node can still be running there.
    for (const other of this.#installations.values()) if (other.host === host) other.node?.shutDown('kill');
    this.#installations.set(id, installation);
    installation.node = new VirtualNode(
      this.#world,
      { ...VIRTUAL_SETTINGS, ...founding, id, address: addressOf(host) },
      { host: hostOfNode(host), disk, onStarted: (node) => this.#seekRole(node, installation) },
    );
  }

  #seekRole(node: RunningNode, installation: Installation): void {
    const access = { dir: VIRTUAL_SETTINGS.directory, tls: undefined };
    if (node.wish !== undefined) void seekPromotion(node, this.#log, access);
    if (installation.flagHours === undefined) return;
    const accepted = {
      read: () => Promise.resolve(installation.acceptedTerms),
      write: (text: string) => Promise.resolve(void (installation.acceptedTerms = text)),
    };
    void offerSpare(node, this.#log, {
      ...access,
      terms: { afterMs: installation.flagHours * HOUR_MS },
      accepted,
    });
  }

  /** Opens a new client, like each command of an operator. */
  async #withClient<Result>(act: (client: Client) => Promise<Result>): Promise<Result> {
    const endpoints = new Set(Array.from(this.#installations.values(), ({ host }) => addressOf(host)));
    await using client = connect([...endpoints], { operator: true, timeoutMs: TIMEOUT_MS });
    return await act(client);
  }
}

function addressOf(host: number): string {
  return `${hostOfNode(host)}:1`;
}

async function codeOf(call: Promise<unknown>): Promise<string | undefined> {
  try {
    await call;
    return undefined;
  } catch (error) {
    if (error instanceof StoreError) return error.code;
    throw error;
  }
}
