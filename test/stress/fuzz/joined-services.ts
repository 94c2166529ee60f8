/** Runs two joined services for `Servers`: one with mTLS, and one with HTTP/2. Both respond with the caller's name. */

import { createServer } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { join } from '../../../src/service/join.ts';

const [port, http2Port, cert, key, clientCa] = process.argv.slice(2);
const NAME = 'x-kvorum-certificate';
const secure = createServer(({ headers }, response) => response.end(String(headers[NAME])));
secure.on('upgrade', (_, socket) => socket.destroy());
await join(secure.listen(Number(port), '127.0.0.1'), { service: 'secure', tls: { cert, key, clientCa } });
const plain = createHttp2Server(({ headers }, response) => response.end(String(headers[NAME])));
await join(plain.listen(Number(http2Port), '127.0.0.1'), { service: 'plain', protocol: 'h2' });
console.info('joined on 127.0.0.1');
