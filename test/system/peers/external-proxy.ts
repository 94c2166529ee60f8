import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/until.ts';
import { codeBlocks } from '../manual/pages.ts';

export type ProxyProgram = 'nginx' | 'haproxy';

const TIMEOUT_MS = 120_000;
const PAGE = 'src/docs/gateway/nginx-and-haproxy.md';

/** A response from the proxy. A broken connection has status 0. */
export interface ProxyResponse {
  readonly status: number;
  readonly body: string;
}

/** nginx or HAProxy on a free port, with the manual's configuration or a given one. */
export class ExternalProxy implements AsyncDisposable {
  readonly program: ProxyProgram;
  /** File that `kvorum gateway export` writes. */
  readonly exported: string;
  readonly port: number;
  readonly #directory: string;
  #process: ChildProcess | undefined;

  private constructor(program: ProxyProgram, directory: string, port: number) {
    this.program = program;
    this.#directory = directory;
    this.port = port;
    this.exported = join(directory, program === 'nginx' ? 'kvorum.conf' : 'kvorum.cfg');
  }

  static async create(program: ProxyProgram, settings?: string): Promise<ExternalProxy> {
    const directory = await mkdtemp(join(tmpdir(), `kvorum-${program}-`));
    const [port = 0] = await freePorts(1);
    const shown = settings ?? codeBlocks(PAGE).find(({ language }) => language === program)?.text ?? '';
    const text = shown.replaceAll(/(listen |bind :)8080/g, (_, words: string) =>
      words === 'bind :' ? `bind 127.0.0.1:${port}` : `listen 127.0.0.1:${port}`,
    );
    await writeFile(join(directory, 'main'), program === 'nginx' ? inDirectory(text) : text);
    return new ExternalProxy(program, directory, port);
  }

  /** Command that makes the proxy reload its configuration. It fails if the configuration is invalid. */
  get reload(): string {
    const words = [this.program, ...this.#files].join(' ');
    if (this.program === 'nginx') return `${words} -s reload`;
    return `${words} -c -q && kill -USR2 $(cat ${this.#directory}/pid)`;
  }

  /** Has the proxy validate its configuration. Rejects with the proxy's output if it is invalid. */
  async check(): Promise<void> {
    await promisify(execFile)(this.program, [...this.#files, this.program === 'nginx' ? '-t' : '-c']);
  }

  start(): void {
    const more = this.program === 'nginx' ? [] : ['-W', '-p', `${this.#directory}/pid`];
    this.#process = spawn(this.program, [...this.#files, ...more], { stdio: 'ignore' });
  }

  /** Waits until no worker with an old configuration still takes requests. Each proxy has one worker. */
  async settle(): Promise<void> {
    const { pid } = this.#process ?? {};
    await until({ what: `one worker of ${this.program}`, timeoutMs: TIMEOUT_MS }, async () => {
      const workers = await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8');
      return /^\d+ *$/.test(workers);
    });
  }

  /** Sends a request over a new connection. */
  async ask(method: 'GET' | 'POST' = 'GET', path = '/search/', headers = {}): Promise<ProxyResponse> {
    const outgoing = request({ port: this.port, host: '127.0.0.1', path, method, headers, agent: false });
    outgoing.end(method === 'POST' ? 'text' : undefined);
    try {
      const [response] = await once(outgoing, 'response');
      let body = '';
      for await (const part of response) body += String(part);
      return { status: response.statusCode, body };
    } catch {
      return { status: 0, body: '' };
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#process !== undefined && this.#process.exitCode === null) {
      const ended = once(this.#process, 'exit');
      this.#process.kill('SIGTERM');
      await ended;
    }
    await rm(this.#directory, { recursive: true });
  }

  get #files(): readonly string[] {
    const main = join(this.#directory, 'main');
    if (this.program === 'haproxy') return ['-f', main, '-f', this.exported];
    return ['-p', this.#directory, '-e', 'stderr', '-c', main];
  }
}

/** Keeps nginx's files out of the system directories. */
export function inDirectory(text: string): string {
  const tempPaths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${name};`,
  );
  return `daemon off;\npid pid;\n${text.replace('http {', `http {\n  access_log off;\n  ${tempPaths.join('\n  ')}`)}`;
}
