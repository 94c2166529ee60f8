/** What the commands share that serve HTTP as a registered service. */

import { type Command, Option } from 'commander';
import type { ServeOptions } from '../../src/apps/shared/open-server.ts';
import type { Client } from '../../src/client/client.ts';
import {
  DEREGISTER_AFTER_MAX_MS,
  DEREGISTER_AFTER_MIN_MS,
} from '../../src/core/machine/features/registry/registry-limits.ts';
import { errorStack, StoreError } from '../../src/lib/base/errors.ts';
import { readRelease } from '../../src/lib/process/release.ts';
import { parseListenHost } from '../../src/lib/process/wildcard-address.ts';
import type { JoinOptions } from '../../src/service/join.ts';
import { parseListenPort, parsePause, parseTime, timeOption } from '../input/parsers.ts';
import { badUsage } from '../output/failure.ts';
import { note } from '../output/output.ts';
import { queueTimeoutOption } from './data-command.ts';

export interface HttpServerFlags {
  readonly port: number;
  readonly host: string;
  readonly notice: number;
  readonly heartbeatGrace?: number;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsClientCa?: string;
}

interface HttpServerOptions
  extends
    ServeOptions,
    Pick<JoinOptions, 'heartbeatGraceMs'>,
    Required<Pick<JoinOptions, 'tls' | 'noticeMs' | 'version'>> {
  readonly onBug: (error: unknown, requestId: string | undefined) => void;
}

export function addHttpServerFlags(command: Command, port: number): Command {
  return command
    .option('--port <port>', 'port to listen on; 0 picks a free one', parseListenPort, port)
    .option('--host <host>', 'address to listen on', parseListenHost, '127.0.0.1')
    .option('--tls-cert <file>', 'certificate for HTTPS; reloaded when it changes')
    .option('--tls-key <file>', 'its private key')
    .option('--tls-client-ca <file>', 'client CAs for mTLS: clients then need a certificate')
    .addOption(
      timeOption('--notice <time>', 'delay between announcing shutdown and stopping', {
        parse: parsePause,
        usual: '2s',
      }),
    )
    .addOption(queueTimeoutOption())
    .addOption(heartbeatGraceOption())
    .hook('preAction', checkHeartbeatGrace);
}

export function heartbeatGraceOption(): Option {
  const summary =
    'how long the instance keeps its traffic while its heartbeats cannot reach the cluster, 1s to 7d';
  return new Option('--heartbeat-grace <time>', summary).argParser(parseTime);
}

/** A `preAction` hook. The registry would refuse the value only after the server or program has started. */
export function checkHeartbeatGrace(command: Command): void {
  const { heartbeatGrace: ms } = command.opts<HttpServerFlags>();
  if (ms !== undefined && (ms < DEREGISTER_AFTER_MIN_MS || ms > DEREGISTER_AFTER_MAX_MS))
    throw badUsage('--heartbeat-grace must be from 1s to 7d');
}

export function httpServerOptions({
  host,
  port,
  notice,
  heartbeatGrace,
  tlsCert,
  tlsKey,
  tlsClientCa,
}: HttpServerFlags): HttpServerOptions {
  return {
    host,
    port,
    onWait: note,
    tls: { cert: tlsCert, key: tlsKey, clientCa: tlsClientCa },
    version: readRelease(),
    noticeMs: notice,
    ...(heartbeatGrace !== undefined && { heartbeatGraceMs: heartbeatGrace }),
    onBug: (error, requestId) => note(`request ${requestId} failed: ${errorStack(error)}`),
  };
}

/** Waits for the cluster, which may be starting at the same time. */
export async function untilReady(client: Client): Promise<void> {
  for (;;) {
    try {
      return await client.ready();
    } catch (error) {
      if (!(error instanceof StoreError) || !error.retryable) throw error;
      note(`${error.message}: still trying`);
    }
  }
}
