import { existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LocalCluster } from '../../../../cluster/local-cluster.ts';
import { fetchStatus } from '../../../../cluster/node-http.ts';
import { waitUntil } from '../../../../cluster/wait-until.ts';
import { connect } from '../../../../src/client/client.ts';
import type { Client } from '../../../../src/client/client.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { damageFile, repairFile } from '../../faults/damage-file.ts';
import type { InjectedDisk } from '../../faults/injected-disk.ts';
import { LoopDisk } from '../../faults/loop-disk.ts';
import { SyncTracer } from '../../faults/sync-tracer.ts';
import type { SyncFault } from '../../faults/sync-tracer.ts';
import type { FaultKind, FaultContext, ActiveFault } from './fault-context.ts';
import { logarithmic, release, startAgain, reserveNode, reserveAllNodes } from './fault-context.ts';
import { describeNode, restartable } from './process-faults.ts';

const PRESSURE_BYTES = 60_000;
const PRESSURE_PAUSE_MS = 100;
const END_TIMEOUT_MS = 10_000;
const UP_TIMEOUT_MS = 15_000;

/** Nodes whose power has been cut. */
export interface PoweredOffNodes {
  /** Number of disks that can no longer be written; 1 if the nodes have no dedicated disks. */
  readonly count: number;
  /** Restores power to the disks, before the nodes are started. */
  readonly turnOn: () => Promise<void>;
}

/**
 * Cuts the power of the disks first, and then kills the processes. In between, a node may find that its disk is gone,
 * and must not acknowledge any write.
 */
export async function turnOff(
  { cluster, disks }: FaultContext,
  ids: readonly NodeId[],
): Promise<PoweredOffNodes> {
  const own = ids.map((id) => disks.get(id)).filter((disk) => disk !== undefined);
  if (own.length > 0) await LoopDisk.cutPower(own);
  await Promise.all(ids.map((id) => cluster.kill(id)));
  const dark = await Promise.all(own.map((disk) => disk.isPoweredOff()));
  return {
    count: own.length === 0 ? 1 : dark.filter(Boolean).length,
    turnOn: async () => {
      await Promise.all(own.map((disk) => disk.remount()));
    },
  };
}

async function cutPower(
  field: FaultContext,
  ids: readonly NodeId[],
  description: string,
): Promise<ActiveFault> {
  const { count, turnOn } = await turnOff(field, ids);
  const struck = restartable(field, ids, description, count);
  return { ...struck, heal: () => turnOn().then(() => struck.heal()) };
}

const powerCut: FaultKind = {
  name: 'power-cut',
  scope: 'node',
  lastsMs: [0, 2_000],
  strike: async (field, random) => {
    const id = reserveNode(field, random);
    return id === undefined ? undefined : cutPower(field, [id], `power of ${describeNode(field, id)}`);
  },
};

const powerCutAll: FaultKind = {
  name: 'power-cut-all',
  scope: 'all',
  lastsMs: [0, 500],
  strike: async (field) => {
    const ids = reserveAllNodes(field);
    return ids === undefined ? undefined : cutPower(field, ids, 'power of all');
  },
};

/**
 * A node whose disk is full must reject writes and raise an alarm, continue with everything else, and recover automatically.
 */
const fullDisk: FaultKind = {
  name: 'full-disk',
  scope: 'node',
  lastsMs: [3_000, 8_000],
  strike: async (field, random) => {
    const id = reserveNode(field, random);
    if (id === undefined) return undefined;
    const freeBytes = random.integer(0, 64 * 1024);
    const disk = field.disks.get(id);
    const injected = field.injected.get(id);
    const hitsBefore = injected?.hits ?? 0;
    if (disk === undefined) injected?.set({ full: true });
    else await disk.fill(freeBytes);
    let alarms = 0;
    const timer = setInterval(() => void alarmsOf(field, id).then((count) => (alarms += count)), 250);
    const pressure = new Pressure(field.cluster.endpoints);
    const heal = async (): Promise<void> => {
      clearInterval(timer);
      await pressure.end();
      const stopped = field.cluster.processState(id) === 'stopped';
      disk?.empty();
      injected?.set({});
      await startAgain(field, [id]);
      release(field, [id]);
      if (stopped) throw new Error(`node ${id} stopped because its disk was full`);
    };
    const fired = (): number => (disk === undefined ? (injected?.hits ?? 0) - hitsBefore : alarms);
    return {
      description: `disk of ${describeNode(field, id)} full`,
      nodes: [id],
      heal,
      fired,
      lingers: true,
    };
  },
};

/** Returns the number of alarms that a node raises because of its disk. */
async function alarmsOf({ cluster }: FaultContext, id: NodeId): Promise<number> {
  if (!cluster.ids.includes(id)) return 0;
  const status = await fetchStatus(cluster.listenOf(id));
  return status?.alarms.filter(({ code }) => code === 'NO_SPACE' || code === 'DISK_FULL').length ?? 0;
}

/** Writes large values to the log, so that a node soon notices its full disk. */
class Pressure {
  readonly #client: Client;
  readonly #loop: Promise<void>;
  #ended = false;

  constructor(endpoints: readonly string[]) {
    this.#client = connect(endpoints, { name: 'pressure', timeoutMs: 500 });
    this.#loop = this.#write();
  }

  async end(): Promise<void> {
    this.#ended = true;
    await this.#loop;
    await this.#client.close();
  }

  async #write(): Promise<void> {
    const value = new Uint8Array(PRESSURE_BYTES);
    while (!this.#isEnded) {
      try {
        await this.#client.kv.put('pressure', value);
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
      }
      await sleep(PRESSURE_PAUSE_MS);
    }
  }

  get #isEnded(): boolean {
    return this.#ended;
  }
}

/** Makes a node's syncs slow or fail: from inside if the node has an injected disk, otherwise from outside by strace. */
async function strikeSyncs(
  field: FaultContext,
  id: NodeId,
  fault: SyncFault,
  description: string,
): Promise<ActiveFault | undefined> {
  const injected = field.injected.get(id);
  if (SyncTracer.missing() !== undefined || injected !== undefined) {
    return injected === undefined ? undefined : injectSyncs(field, id, injected, fault, description);
  }
  const pid = field.cluster.directory.readProcess(id)?.pid;
  if (pid === undefined) {
    release(field, [id]);
    return undefined;
  }
  const tracer = await SyncTracer.attach(pid, fault);
  const heal = async (): Promise<void> => {
    await tracer.detach();
    await startAgain(field, [id]); // a node whose disk failed has stopped
    release(field, [id]);
  };
  return { description, nodes: [id], heal, fired: () => tracer.hits, lingers: true };
}

function injectSyncs(
  field: FaultContext,
  id: NodeId,
  disk: InjectedDisk,
  fault: SyncFault,
  description: string,
): ActiveFault {
  const before = disk.hits;
  disk.set(fault.kind === 'eio' ? { syncFails: true } : { syncDelayMs: fault.delayMs });
  const heal = async (): Promise<void> => {
    disk.set({});
    await startAgain(field, [id]);
    release(field, [id]);
  };
  return { description, nodes: [id], heal, fired: () => disk.hits - before, lingers: true };
}

const slowDisk: FaultKind = {
  name: 'slow-disk',
  scope: 'node',
  lastsMs: [2_000, 6_000],
  strike: (field, random) => {
    const id = reserveNode(field, random);
    if (id === undefined) return undefined;
    const delayMs = logarithmic(random, 20, 3_000);
    return strikeSyncs(
      field,
      id,
      { kind: 'delay', delayMs },
      `${delayMs} ms a sync of ${describeNode(field, id)}`,
    );
  },
};

const failingDisk: FaultKind = {
  name: 'failing-disk',
  scope: 'node',
  lastsMs: [1_500, 3_000],
  strike: async (field, random) => {
    const id = reserveNode(field, random);
    if (id === undefined) return undefined;
    const struck = await strikeSyncs(field, id, { kind: 'eio' }, `EIO on sync of ${describeNode(field, id)}`);
    if (struck === undefined) return undefined;
    const { cluster } = field;
    const heal = async (): Promise<void> => {
      await untilIdleOrStopped(cluster, id, struck);
      const survived = struck.fired() > 0 && cluster.processState(id) !== 'stopped';
      await struck.heal();
      if (survived) throw new Error(`node ${id} went on after a sync that failed`);
    };
    return { ...struck, heal };
  },
};

/** Waits until a node has stopped because its sync failed. Waits only half as long if the node has nothing to sync. */
async function untilIdleOrStopped(cluster: LocalCluster, id: NodeId, struck: ActiveFault): Promise<void> {
  const untilMs = performance.now() + END_TIMEOUT_MS;
  while (performance.now() < untilMs && cluster.processState(id) !== 'stopped') {
    await sleep(100);
    if (struck.fired() === 0 && performance.now() > untilMs - END_TIMEOUT_MS / 2) return;
  }
}

/** Bits are flipped in a file of a stopped node. The node must repair itself, or stop and name the file. */
const damagedFile: FaultKind = {
  name: 'damaged-file',
  scope: 'node',
  lastsMs: [0, 1_000],
  strike: async (field, random) => {
    const id = reserveNode(field, random);
    if (id === undefined) return undefined;
    const { cluster } = field;
    await cluster.kill(id);
    const wanted = random.pick([/\/log\//, /\/log\//, /\/state\/.*\.(ldb|log)$/, /identity\.json$/]);
    const damage = damageFile(cluster.directory.dataPath(id), wanted, random);
    if (damage === undefined) {
      await restartable(field, [id], '', 0).heal();
      return undefined;
    }
    const heal = async (): Promise<void> => {
      await cluster.start([id]);
      if (await staysUp(field, id)) return release(field, [id]);
      const logTail = readFileSync(cluster.directory.logPath(id), 'utf8').split('\n').slice(-20).join('\n');
      if (!logTail.includes(basename(damage.path)))
        throw new Error(`node ${id} stopped over ${damage.path}, which it does not name:\n${logTail}`);
      if (existsSync(damage.path)) repairFile(damage);
      await startAgain(field, [id]);
      release(field, [id]);
    };
    const description = `${basename(damage.path)} of ${id} damaged at ${damage.offset}`;
    return { description, nodes: [id], heal, fired: () => 1 };
  },
};

/** Whether a started node responds, and is still running a second later. */
async function staysUp({ cluster }: FaultContext, id: NodeId): Promise<boolean> {
  try {
    await waitUntil({ what: `node ${id}`, timeoutMs: UP_TIMEOUT_MS }, () =>
      cluster.readiness.waitUntilResponding(id).then(() => true),
    );
    await sleep(1_000);
  } catch {
    return false;
  }
  return cluster.processState(id) !== 'stopped';
}

export const DISK_FAULTS: readonly FaultKind[] = [
  powerCut,
  powerCutAll,
  fullDisk,
  slowDisk,
  failingDisk,
  damagedFile,
];
