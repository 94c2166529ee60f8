import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { onTestFinished } from 'vitest';

export const KIT: string = new URL('../../dist/package/service.js', import.meta.url).href;
const CLIENT = new URL('../../dist/package/client.js', import.meta.url).href;

export interface SpawnedService {
  readonly service: string;
  readonly id?: string;
  readonly noticeMs?: number;
  /** Code that runs after the service has joined. */
  readonly more?: string;
  /** Whether the script creates the service's client itself, under the name `client`. */
  readonly hasClient?: boolean;
  /** Whether the service runs on a terminal, which closes when the returned process is killed. */
  readonly onTerminal?: boolean;
  /** With `pipe`, the test reads the service's stderr. By default it is printed. */
  readonly stderr?: 'inherit' | 'pipe';
}

/**
 * Starts a service in a separate process, which is killed at the end of the test. It responds to each request with its
 * id, after a few ms.
 */
export function spawnService(
  endpoints: readonly string[],
  {
    service,
    id = 'one',
    noticeMs,
    more = '',
    hasClient = false,
    onTerminal = false,
    stderr = 'inherit',
  }: SpawnedService,
): ChildProcess {
  const program = `
    import { createServer } from 'node:http';
    import { join } from ${JSON.stringify(KIT)};
    const options = ${JSON.stringify({ service, id, noticeMs })};
    const server = createServer((request, response) => {
      request.resume().on('end', () => setTimeout(() => response.end(options.id), 5));
    });
    server.listen(0);
    ${hasClient ? `const { connect } = await import(${JSON.stringify(CLIENT)});` : ''}
    const client = ${hasClient ? 'connect(undefined, { timeoutMs: 60_000 })' : 'undefined'};
    const service = await join(server, { ...options, store: client });
    ${more}`;
  const [file, ...args] = onTerminal
    ? ['script', '-qec', 'exec "$NODE" --input-type=module -e "$PROGRAM"', '/dev/null']
    : [process.execPath, '--input-type=module', '-e', program];
  const child = spawn(file, args, {
    env: {
      ...process.env,
      KVORUM_ENDPOINTS: endpoints.join(','),
      ...(onTerminal && { NODE: process.execPath, PROGRAM: program }),
    },
    stdio: ['ignore', 'inherit', stderr],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}
