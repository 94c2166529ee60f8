import { isIP } from 'node:net';
import { createTransport } from 'nodemailer';
import addressparser from 'nodemailer/lib/addressparser';
import { isLoopback } from '../../../lib/text/is-loopback.ts';
import { textOf, threadOf, titleOf } from '../message.ts';
import type { AlertChannel } from './alert-channel.ts';

export interface EmailOptions {
  /** Mail server, such as `smtp://name:password@mail.example.org:587`, or `smtps://…` for TLS from the start. */
  readonly server: string;
  readonly from: string;
  /** One recipient. Of several, a server might accept only some, and the message would count as sent. */
  readonly to: string;
}

/** Timeout in ms for connecting and for the server's greeting. Nothing has been delivered by then, so a retry is safe. */
const CONNECT_TIMEOUT_MS = 10_000;
/**
 * Timeout in ms for each later reply. A server may take this long to confirm a message that it has already accepted,
 * so an earlier retry would deliver a copy (RFC 5321, section 4.5.3.2.6).
 */
const REPLY_TIMEOUT_MS = 600_000;
/** Timeout in ms for a whole SMTP session. It leaves five minutes for the steps before that confirmation. */
const SESSION_TIMEOUT_MS = 900_000;

/** Sends each message as an email. Later emails about an alert are replies to the first one. */
export function email({ server, from, to }: EmailOptions): AlertChannel {
  const transport = createTransport({
    url: server,
    requireTLS: exposesPassword(server),
    connectionTimeout: CONNECT_TIMEOUT_MS,
    greetingTimeout: CONNECT_TIMEOUT_MS,
    socketTimeout: REPLY_TIMEOUT_MS,
  });
  return {
    name: `email ${to}`,
    timeoutMs: SESSION_TIMEOUT_MS,
    send: async (message, signal) => {
      const { id, cluster } = message;
      const thread = `<${threadOf(message)}@kvorum>`;
      const isFirst = id.endsWith('-begin');
      await transport.sendMail({
        from,
        to,
        signal,
        subject: `[${cluster.slice(0, 8)}] ${titleOf(message)}`,
        text: textOf(message),
        // Mail clients deduplicate an email that is resent with the same id.
        messageId: isFirst ? thread : `<${id}@kvorum>`,
        ...(!isFirst && { inReplyTo: thread, references: thread }),
      });
    },
  };
}

/**
 * Splits a list such as `ops@example.org, Ann <ann@example.org>` into its mailboxes. Returns undefined if it is empty, or
 * if a mail server could not deliver to one of its items.
 */
export function parseMailboxes(list: string): readonly string[] | undefined {
  const parsed = addressparser(list, { flatten: true });
  // The parser takes a second address after a space for the name of the first.
  const isValid = parsed.every(
    ({ name, address }) =>
      /^.+@[^@\s]+$/.test(address) && (!name.includes('@') || list.includes(`<${address}>`)),
  );
  if (parsed.length === 0 || !isValid) return undefined;
  if (parsed.length === 1) return [list];
  return parsed.map(({ name, address }) => (name === '' ? address : `${JSON.stringify(name)} <${address}>`));
}

/** Whether a session without TLS would send the URL's credentials to another host. */
export function exposesPassword(server: string): boolean {
  const { username, password, hostname } = new URL(server);
  const host = hostname.replace(/^\[(.*)\]$/, '$1').toLowerCase();
  return username + password !== '' && host !== 'localhost' && !(isIP(host) !== 0 && isLoopback(host));
}
