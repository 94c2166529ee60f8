import { type Handle, VirtualProcess } from './virtual-process.ts';

/** Stands in for the `Timeout` and `Immediate` of Node.js. */
export class VirtualTimer implements Handle {
  readonly #owner = VirtualProcess.current;
  readonly #action: () => void;
  readonly #delayMs: number;
  readonly #repeats: boolean;
  /** Identifies the one scheduled event that still counts. */
  #generation = 0;
  #hasRef = true;

  constructor(action: () => void, delayMs: number, { repeats = false }: { readonly repeats?: boolean } = {}) {
    this.#action = action;
    this.#delayMs = delayMs;
    this.#repeats = repeats;
    this.refresh();
  }

  describe(): string {
    return `${this.#repeats ? 'an interval' : 'a timer'} of ${this.#delayMs} ms: ${String(this.#action)}`;
  }

  refresh(): this {
    const generation = ++this.#generation;
    this.#owner.handles.add(this);
    this.#owner.run(() => this.#fire(generation), this.#delayMs, 'timers');
    return this;
  }

  close(): void {
    this.#generation++;
    this.#owner.handles.delete(this);
  }

  ref(): this {
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  #fire(generation: number): void {
    if (generation !== this.#generation) return;
    if (this.#repeats) this.refresh();
    else this.close();
    this.#action();
  }
}
