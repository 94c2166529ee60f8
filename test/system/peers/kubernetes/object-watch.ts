import type { ControlPlane, Item, ItemList } from './control-plane.ts';

interface Change {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';
  readonly object: Item;
}

/** Watches objects as the client libraries do: when a stream closes, it resumes after the last change. After a 410, it relists. */
export class ObjectWatch {
  /** Changes in the order in which they arrived, such as `ADDED map-3 4711`. */
  readonly changes: string[] = [];
  /** Number of times that the API server reported a revision as compacted, in which case changes may be lost. */
  forgotten = 0;
  /** The informer's cache: the resource version of each object. */
  readonly objects: Map<string, string> = new Map();
  readonly #plane: ControlPlane;
  readonly #path: string;
  readonly #over = new AbortController();
  #revision = '';
  #running: Promise<void> | undefined;

  constructor(plane: ControlPlane, path: string) {
    this.#plane = plane;
    this.#path = path;
  }

  async begin(): Promise<this> {
    await this.#list();
    this.#running = this.#follow();
    return this;
  }

  async end(): Promise<void> {
    this.#over.abort();
    await this.#running;
  }

  async #follow(): Promise<void> {
    while (!this.#over.signal.aborted) {
      await this.#read().catch(() => new Promise((resolve) => setTimeout(resolve, 200)));
    }
  }

  async #list(): Promise<void> {
    const { items, metadata } = (await this.#plane.ask('GET', this.#path)).body as ItemList;
    this.#revision = metadata.resourceVersion;
    this.objects.clear();
    for (const item of items) this.objects.set(item.metadata.name, item.metadata.resourceVersion);
  }

  async #read(): Promise<void> {
    if (this.#revision === '') await this.#list();
    const path = `${this.#path}?watch=1&allowWatchBookmarks=true&resourceVersion=${this.#revision}`;
    const stream = await this.#plane.open('GET', path);
    const leave = (): void => void stream.destroy();
    this.#over.signal.addEventListener('abort', leave);
    let rest = '';
    for await (const chunk of stream.setEncoding('utf8')) {
      const lines = `${rest}${chunk}`.split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) this.#take(JSON.parse(line) as Change);
    }
    this.#over.signal.removeEventListener('abort', leave);
  }

  #take({ type, object }: Change): void {
    if (type === 'ERROR') {
      this.forgotten++;
      if (object['code'] === 410) this.#revision = '';
      return;
    }
    this.#revision = object.metadata.resourceVersion;
    if (type === 'BOOKMARK') return;
    const { name } = object.metadata;
    this.changes.push(`${type} ${name} ${this.#revision}`);
    if (type === 'DELETED') this.objects.delete(name);
    else this.objects.set(name, this.#revision);
  }
}
