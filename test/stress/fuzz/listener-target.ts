import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect } from 'node:net';
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { foreignCertificate } from '../../lib/tls/foreign-certificates.ts';
import { damagedCertificate } from './certificate-target.ts';
import type { FuzzOutcome, Target } from './fuzz.ts';
import { hostileDnsQuery, hostileStream } from './listener-inputs.ts';
import { PLAIN_PORTS, type PortName, type Servers, TLS_PORTS } from './servers.ts';

/** How long a case waits for a response. An incomplete request gets none. */
const RESPONSE_MS = 50;

export const LISTENERS = 'listeners';

/** Each case opens one connection to every port of real servers. No server may end, or log an exception. */
export function listenerTarget(servers: Servers): Target {
  const { cert, key } = foreignCertificate({ names: [['dns', 'a.test']] }, servers.authority);
  const valid = createSecureContext({ cert, key });
  return {
    name: LISTENERS,
    attack: async (random) => {
      const contexts = [undefined, valid, damagedContext(servers, random)];
      const outcomes = await Promise.all([
        ...TLS_PORTS.map((port) => send(servers, port, random, contexts[random.integer(0, 2)])),
        ...PLAIN_PORTS.map((port) => send(servers, port, random)),
        sendDatagram(servers.port('dns'), hostileDnsQuery(random)),
      ]).finally(() => servers.check());
      return outcomes.includes('taken') ? 'taken' : 'refused';
    },
  };
}

function damagedContext({ authority }: Servers, random: SeededRandom): SecureContext {
  const { cert, key } = damagedCertificate(authority, random);
  try {
    return createSecureContext({ cert, key });
  } catch {
    // OpenSSL cannot send this certificate, so the client presents none.
    return createSecureContext();
  }
}

/** Sends hostile bytes, and then closes or resets the connection. They count as taken after a response with status 200. */
async function send(
  servers: Servers,
  port: PortName,
  random: SeededRandom,
  secureContext?: SecureContext,
): Promise<FuzzOutcome> {
  const bytes = hostileStream(port, random);
  const [resets, waitMs] = [random.chance(0.5), random.chance(0.1) ? 0 : RESPONSE_MS];
  const ALPNProtocols = [Buffer.from(bytes).includes('HTTP/2') ? 'h2' : 'http/1.1'];
  const plain = connect({ host: '127.0.0.1', port: servers.port(port), allowHalfOpen: true });
  await once(plain, 'connect');
  const socket = secureContext
    ? connectTls({ socket: plain, secureContext, ALPNProtocols, rejectUnauthorized: false })
    : plain;
  const response = await new Promise((resolve) => {
    socket.on('error', resolve).on('close', resolve).on('end', resolve).on('data', resolve);
    socket.write(bytes, () => setTimeout(resolve, waitMs).unref());
  });
  if (resets && !plain.destroyed) plain.resetAndDestroy();
  socket.destroy();
  return String(response).startsWith('HTTP/1.1 200') ? 'taken' : 'refused';
}

function sendDatagram(port: number, bytes: Uint8Array): Promise<void> {
  const socket = createSocket('udp4');
  return new Promise((resolve) => {
    socket.bind(0, '127.0.0.1').send(bytes, port, '127.0.0.1', () => socket.close(resolve));
  });
}
