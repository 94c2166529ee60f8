/**
 * Loaded into a command with `--import`, so the processes that it starts do not get it. It logs each side effect under a
 * name, such as `rename cluster.json`, `spawn node --id=2` or `send join`, and interrupts the command after one of them.
 * Writes inside LevelDB and worker threads are not seen.
 */

import children from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';
import { basename } from 'node:path';

/** The `nth` side effect with this name. Other side effects, such as polls, do not shift it. */
export interface Point {
  readonly name: string;
  readonly nth: number;
}

export interface Interruption extends Point {
  /** `hold` blocks the command until the file `LOG.go` exists. */
  readonly how: 'SIGINT' | 'SIGKILL' | 'hold';
}

type Method = (this: unknown, ...args: unknown[]) => unknown;

/** Kinds of the frames that change something, by their number on the wire. */
const FRAME_KINDS: Readonly<Record<number, string>> = { 2: 'command', 9: 'member-change', 10: 'join' };

const { log, interruption } = JSON.parse(process.env['SIDE_EFFECTS'] ?? '{}') as {
  log?: string;
  interruption?: Interruption;
};
delete process.env['SIDE_EFFECTS'];
const logFile = log === undefined ? undefined : fs.openSync(log, 'a');
const kill = process.kill.bind(process);
const counts = new Map<string, number>();

for (const [owner, suffix] of [
  [fs, 'Sync'],
  [fs.promises, ''],
] as const) {
  wrap(owner, `rename${suffix}`, (_, to) => `rename ${shorten(to)}`);
  wrap(owner, `rm${suffix}`, (path) => fs.existsSync(String(path)) && `remove ${shorten(path)}`);
  wrap(owner, `mkdir${suffix}`, (path) => !fs.existsSync(String(path)) && `mkdir ${shorten(path)}`);
  wrap(owner, `writeFile${suffix}`, (path) => typeof path === 'string' && `write ${shorten(path)}`);
  wrap(owner, `open${suffix}`, (path, flags) => String(flags).includes('w') && `create ${shorten(path)}`);
}
wrap(children, 'spawn', (_, args) => {
  const words = args as string[];
  const at = words.findIndex((word) => /\.[cm]?js$/.test(word));
  const [script = '', ...rest] = words.slice(at);
  return `spawn ${script.endsWith('kvorum.js') ? shorten(rest.slice(0, 2).join(' ')) : basename(script)}`;
});
wrap(process, 'kill', (_, signal) => /TERM|KILL|STOP/.test(String(signal)) && `signal ${String(signal)}`);
wrap(Socket.prototype, '_writeGeneric', function (isList, data) {
  const socket = this as Socket & { fd?: number };
  if (socket.fd === 1) return 'print';
  if (socket.connecting || socket.remotePort === undefined) return false;
  const parts = isList === true ? (data as { chunk: Buffer }[]).map(({ chunk }) => chunk) : [data as Buffer];
  return nameRequest(Buffer.concat(parts.map((part) => Buffer.from(part))).subarray(0, 200));
});
syncBuiltinESMExports();

/** @param nameOf - returns the name of a call's side effect, or anything else if it has none */
function wrap(owner: object, method: string, nameOf: Method): void {
  const real = Reflect.get(owner, method) as Method;
  Reflect.set(owner, method, function (this: unknown, ...args: unknown[]) {
    const name = nameOf.apply(this, args);
    const record = (result: unknown): unknown => {
      if (method === 'open') wrap(result as object, 'writeFile', () => `write ${shorten(args[0])}`);
      if (typeof name === 'string' && !name.includes('.cache')) onSideEffect(name);
      return result;
    };
    const result = real.apply(this, args);
    return result instanceof Promise ? result.then(record) : record(result);
  });
}

function onSideEffect(name: string): void {
  if (logFile === undefined) return;
  fs.writeSync(logFile, `${name}\n`);
  counts.set(name, (counts.get(name) ?? 0) + 1);
  if (name !== interruption?.name || counts.get(name) !== interruption.nth) return;
  fs.writeSync(logFile, '!\n');
  // Like a terminal, this sends Ctrl-C to the process group, which the command leads.
  if (interruption.how === 'SIGINT') kill(-process.pid, 'SIGINT');
  else if (interruption.how === 'SIGKILL') kill(process.pid, 'SIGKILL');
  else while (!fs.existsSync(`${log}.go`)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
}

/** Removes what differs between runs. */
function shorten(path: unknown): string {
  return String(path)
    .replace(`${process.cwd()}/`, '')
    .replace('.kvorum/', '')
    .replace(/\.kvorum-[\da-f-]+\.draft$/, '.draft')
    .replace(/[^/]*\d{8}T\d{6}Z/, '*')
    .replaceAll(/\d{4,}/g, '*');
}

function nameRequest(bytes: Buffer): string | undefined {
  if (bytes[0] !== 0x82) return /^POST [^ ?]+/.exec(bytes.toString('latin1'))?.[0];
  // After the WebSocket header, its zero mask, the version and the checksum come rows that start with their kind.
  const rows = bytes.subarray(({ 126: 4, 127: 10 }[bytes[1]! & 127] ?? 2) + 9);
  const kind = FRAME_KINDS[rows[rows[0] === 0xdc ? 4 : 2]!];
  const [, size = '', word] = /\u00A4kind([\u00A1-\u00BF])([a-z-]+)/.exec(rows.toString('latin1')) ?? [];
  return kind && `send ${kind === 'command' && word ? word.slice(0, size.charCodeAt(0) - 0xa0) : kind}`;
}
