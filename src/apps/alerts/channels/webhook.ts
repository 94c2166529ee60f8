import { createHmac } from 'node:crypto';
import type { Message } from '../message.ts';
import type { AlertChannel } from './alert-channel.ts';
import { postJson } from './post-json.ts';

const SECRET_PREFIX = 'whsec_';

/**
 * Posts each message as JSON. With a secret, the message is signed according to Standard Webhooks: `webhook-signature`
 * holds `v1,` and the HMAC-SHA256 of `id.time.body`.
 */
export function webhook(url: URL, secret: string | undefined): AlertChannel {
  const keys = secret === undefined ? [] : keysOf(secret);
  return {
    name: `webhook ${url.host}`,
    send: async (message: Message, signal) => {
      const body = JSON.stringify(message);
      const time = String(Math.floor(Date.now() / 1_000));
      const signed = `${message.id}.${time}.${body}`;
      const signatures = keys.map((key) => `v1,${createHmac('sha256', key).update(signed).digest('base64')}`);
      const headers = {
        'webhook-id': message.id,
        'webhook-timestamp': time,
        ...(keys.length > 0 && { 'webhook-signature': signatures.join(' ') }),
      };
      await postJson(url, body, { headers, signal });
    },
  };
}

/**
 * Returns the signing keys. A secret with the prefix `whsec_` is base64. Without it, valid base64 may just as well be
 * plain text, so it yields one key for each interpretation.
 */
function keysOf(secret: string): readonly Buffer[] {
  if (secret.startsWith(SECRET_PREFIX)) return [Buffer.from(secret.slice(SECRET_PREFIX.length), 'base64')];
  const decoded = Buffer.from(secret, 'base64');
  return decoded.toString('base64') === secret ? [decoded, Buffer.from(secret)] : [Buffer.from(secret)];
}
