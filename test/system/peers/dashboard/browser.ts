import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { until } from '../../../support/until.ts';

interface DevToolsMessage {
  readonly id?: number;
  readonly method?: string;
  // oxlint-disable-next-line typescript/no-explicit-any -- each event has fields of its own
  readonly params?: any;
  // oxlint-disable-next-line typescript/no-explicit-any -- each method has a result of its own
  readonly result?: any;
  readonly error?: { readonly message: string };
}

/** One task in a browser trace. */
export interface BrowserTask {
  readonly name: string;
}

/** Expression that returns the accessibility rules that the page violates, each with an element. It needs `axe.source`. */
export const AXE_VIOLATIONS =
  'axe.run().then(({ violations }) => violations.map(({ id, nodes }) => [id, nodes[0].html]))';

/** Flags with which Chromium makes no DNS queries and reaches only this host. */
const FLAGS = [
  '--headless=new',
  '--no-sandbox',
  '--no-first-run',
  '--disable-gpu',
  '--disable-dev-shm-usage',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--disable-extensions',
  '--no-proxy-server',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
  '--remote-debugging-pipe',
];

/** One page in Chromium, controlled through the DevTools protocol over a pipe, so that no port is open. */
export class Browser implements AsyncDisposable {
  readonly #process: ChildProcess;
  readonly #directory: string;
  readonly #waiting = new Map<number, (response: DevToolsMessage) => void>();
  #lastId = 0;
  #session: string | undefined;
  /** The page's console messages and unhandled errors. */
  readonly messages: string[] = [];
  /** URLs that the page has requested. */
  readonly requests: string[] = [];
  /** Number of dialogs that the page has opened. */
  dialogs = 0;
  /** Whether the user accepts them. */
  accepts = true;
  readonly #tasks: BrowserTask[] = [];
  #onRecorded: () => void = () => undefined;

  private constructor() {
    this.#directory = mkdtempSync(join(tmpdir(), 'kvorum-chromium-'));
    this.#process = spawn('chromium', [...FLAGS, `--user-data-dir=${this.#directory}`, 'about:blank'], {
      stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'],
      // Chromium also writes to directories outside its profile.
      env: {
        ...process.env,
        HOME: this.#directory,
        XDG_CONFIG_HOME: this.#directory,
        XDG_CACHE_HOME: this.#directory,
      },
    });
    let text = '';
    (this.#process.stdio[4] as Readable).setEncoding('utf8').on('data', (chunk: string) => {
      const parts = (text + chunk).split('\0');
      text = parts.pop() ?? '';
      for (const part of parts) this.#onMessage(JSON.parse(part) as DevToolsMessage);
    });
  }

  static async open(): Promise<Browser> {
    const browser = new Browser();
    // Rejects if Chromium is not installed, where a request would wait until the test's timeout.
    await once(browser.#process, 'spawn');
    const { targetInfos } = await browser.send('Target.getTargets');
    const { targetId } = targetInfos.find(({ type }: { readonly type: string }) => type === 'page');
    const { sessionId } = await browser.send('Target.attachToTarget', { targetId, flatten: true });
    browser.#session = sessionId;
    for (const part of ['Page', 'Runtime', 'Log', 'Network']) await browser.send(`${part}.enable`);
    return browser;
  }

  // oxlint-disable-next-line typescript/no-explicit-any -- each method has a result of its own
  async send(method: string, params: object = {}): Promise<any> {
    const id = ++this.#lastId;
    const message = { id, method, params, ...(this.#session !== undefined && { sessionId: this.#session }) };
    const response = await new Promise<DevToolsMessage>((resolve) => {
      this.#waiting.set(id, resolve);
      (this.#process.stdio[3] as Writable).write(`${JSON.stringify(message)}\0`);
    });
    if (response.error !== undefined) throw new Error(`${method}: ${response.error.message}`);
    return response.result;
  }

  async goTo(url: string): Promise<void> {
    await this.send('Page.navigate', { url });
  }

  /** Evaluates an expression in the page, and waits for its promise. */
  async evaluate<Value>(expression: string): Promise<Value> {
    const options = { expression, awaitPromise: true, returnByValue: true };
    const { result, exceptionDetails: failure } = await this.send('Runtime.evaluate', options);
    if (failure !== undefined) throw new Error(failure.exception?.description ?? failure.text);
    return result.value;
  }

  /** Waits for the element that an XPath selects, and evaluates an expression on it, in which it is `element`. */
  on<Value>(path: string, expression: string): Promise<Value> {
    const find = `document.evaluate(${JSON.stringify(path)}, document, null, XPathResult.FIRST_ORDERED_NODE_TYPE).singleNodeValue`;
    return until(path, () =>
      this.evaluate<Value | undefined>(`((element) => element ? ${expression} : undefined)(${find})`),
    );
  }

  /** Records the browser's tasks until `work` is done, with CPU times that exclude waits on a busy host. */
  async recordWork(work: () => Promise<unknown>): Promise<readonly BrowserTask[]> {
    const includedCategories = ['disabled-by-default-devtools.timeline'];
    await this.send('Tracing.start', { traceConfig: { includedCategories } });
    await work();
    const recorded = new Promise<void>((resolve) => (this.#onRecorded = resolve));
    await this.send('Tracing.end');
    await recorded;
    return this.#tasks.splice(0);
  }

  /** Presses a key, as a user would. */
  async press(key: string, text?: string): Promise<void> {
    const code = { Tab: 9, Enter: 13, ' ': 32 }[key] ?? key.toUpperCase().charCodeAt(0);
    const event = { key, windowsVirtualKeyCode: code };
    await this.send('Input.dispatchKeyEvent', {
      ...event,
      type: text === undefined ? 'rawKeyDown' : 'keyDown',
      ...(text !== undefined && { text }),
    });
    await this.send('Input.dispatchKeyEvent', { ...event, type: 'keyUp' });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Chromium's processes write to the directory until they exit, and only `Browser.close` shuts them down gracefully.
    const ended = once(this.#process, 'exit');
    void this.send('Browser.close').catch(() => undefined);
    await ended;
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 20, retryDelay: 50 });
  }

  #onMessage({ id, method, params, ...response }: DevToolsMessage): void {
    if (id !== undefined) {
      this.#waiting.get(id)?.(response);
      this.#waiting.delete(id);
    }
    if (method === 'Page.javascriptDialogOpening') {
      this.dialogs++;
      void this.send('Page.handleJavaScriptDialog', { accept: this.accepts });
    }
    if (method === 'Runtime.consoleAPICalled') this.messages.push(JSON.stringify(params.args));
    if (method === 'Runtime.exceptionThrown') this.messages.push(JSON.stringify(params.exceptionDetails));
    if (method === 'Log.entryAdded') this.messages.push(`${params.entry.text} ${params.entry.url ?? ''}`);
    if (method === 'Tracing.dataCollected') this.#tasks.push(...params.value);
    if (method === 'Tracing.tracingComplete') this.#onRecorded();
    if (method === 'Network.requestWillBeSent') this.requests.push(params.request.url);
  }
}
