import { nodeConfig, type NodeSettings } from '../../../src/node/config.ts';
import type { LogFields } from '../../../src/node/event-log.ts';
import { startNode } from '../../../src/node/node.ts';
import type { RunningNode } from '../../../src/node/running-node.ts';
import { MemoryDirectory, MemoryLog } from '../../node/memory-storages.ts';
import { idle, type VirtualProcess } from './virtual-process.ts';
import type { World } from './world.ts';

export type Shutdown = 'stop' | 'kill' | 'power cut';

export const SYNC_MS = 1;

export function hostOfNode(id: number): string {
  return `127.0.0.${id}`;
}

export interface VirtualNodeOptions {
  /** By default, the node's id determines its host. */
  readonly host?: string;
  /** The disk of an earlier node, which this one continues with other settings. */
  readonly disk?: MemoryDirectory;
  /** Called in the node's process after each start. */
  readonly onStarted?: (node: RunningNode) => void;
}

/** A real node in a virtual process, with an in-memory disk that outlives the process. */
export class VirtualNode {
  readonly id: number;
  readonly host: string;
  readonly disk: MemoryDirectory;
  process: VirtualProcess;
  /** Duration of each log write. */
  syncMs: number = SYNC_MS;
  /** The last term in which this node has led; 0 for none. */
  ledTerm = 0;
  /** Whether the running process has ever led. */
  hasLed = false;
  readonly #world: World;
  readonly #settings: NodeSettings;
  readonly #onStarted: VirtualNodeOptions['onStarted'];
  #running: RunningNode | undefined;
  #lastWrite = Promise.resolve();

  constructor(world: World, settings: NodeSettings, options: VirtualNodeOptions = {}) {
    this.#world = world;
    this.#settings = settings;
    this.id = settings.id;
    this.host = options.host ?? hostOfNode(settings.id);
    this.disk = options.disk ?? new MemoryDirectory();
    this.#onStarted = options.onStarted;
    const write = MemoryLog.prototype.write.bind(this.disk.log);
    // Writes take time and stay in order, so a crash loses those in progress.
    this.disk.log.write = (change) => {
      this.#lastWrite = this.#lastWrite.then(() => idle(this.syncMs)).then(() => write(change));
      return this.#lastWrite;
    };
    this.process = this.#spawn();
  }

  /** Takes the node down, if it is up. Returns the function that starts it again. */
  shutDown(how: Shutdown): () => void {
    const running = this.#running;
    if (running === undefined) return () => undefined;
    this.#running = undefined;
    if (how === 'stop') this.process.run(() => running.stop());
    else this.process.kill({ isSilent: how === 'power cut' });
    return () => {
      this.process.kill();
      if (this.disk.identity?.removed !== true) this.process = this.#spawn();
    };
  }

  #spawn(): VirtualProcess {
    const process = this.#world.spawn(this.host);
    const log = { info: this.#log, warn: this.#log, error: this.#log };
    this.#lastWrite = Promise.resolve();
    this.hasLed = false;
    process.run(async () => {
      this.#running = await startNode(nodeConfig(this.#settings), { openStorages: this.disk.open, log });
      this.#onStarted?.(this.#running);
      const reason = await this.#running.stopped;
      const isExpected = this.#running === undefined || this.disk.identity?.removed === true;
      if (!isExpected) throw new Error(`node ${this.id} stopped: ${JSON.stringify(reason)}`);
      process.kill();
    });
    return process;
  }

  readonly #log = (event: string, fields: LogFields = {}): void => {
    this.#world.log(`${event} ${JSON.stringify(fields)}`);
    if (fields['role'] !== 'leader') return;
    this.ledTerm = Number(fields['term']);
    this.hasLed = true;
  };
}
