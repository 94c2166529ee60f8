import { createTransport } from 'nodemailer';
import { textOf, threadOf, titleOf } from '../message.ts';
import type { AlertChannel } from './alert-channel.ts';

export interface EmailOptions {
  /** Mail server, such as `smtp://name:password@mail.example.org:587`, or `smtps://…` for TLS from the start. */
  readonly server: string;
  readonly from: string;
  readonly to: readonly string[];
  readonly sendMs: number;
}

/** Sends each message as an email. Later emails about an alert are replies to the first one. */
export function email({ server, from, to, sendMs }: EmailOptions): AlertChannel {
  const times = { connectionTimeout: sendMs, greetingTimeout: sendMs, socketTimeout: sendMs };
  const transport = createTransport({ url: server, ...times });
  return {
    name: `email ${to.join(', ')}`,
    send: async (message, signal) => {
      const { id, cluster } = message;
      const thread = `<${threadOf(message)}@kvorum>`;
      const isFirst = id.endsWith('-begin');
      await transport.sendMail({
        from,
        to: [...to],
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
