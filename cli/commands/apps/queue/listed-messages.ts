/** Describes the messages that a command is about to change. */

import type { ListedMessage } from '../../../../src/core/machine/features/queue/queue-types.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import type { ConfirmationPrompt } from '../../../input/confirm.ts';
import { noteWarning, shorten, toLine } from '../../../output/output.ts';
import { openCompensations } from './runs.ts';

/** Lists a queue's dead letters: all, or the one with this id. */
export async function failedMessages(
  { client, call }: CliContext,
  name: string,
  id: number | undefined,
): Promise<readonly ListedMessage[]> {
  const found: ListedMessage[] = [];
  for await (const message of client.queue(name).list({ ...call, state: 'failed' }))
    if (id === undefined || message.id === id) found.push(message);
  return found;
}

/** Asks the question, unless there are no messages. */
export function messagesPrompt(
  question: string,
  messages: readonly ListedMessage[],
  action: 'delete' | 'retry',
): ConfirmationPrompt {
  return {
    question: messages.length === 0 ? undefined : question,
    gone: messages.map(
      ({ id, state, body }) => `${id} (${state})${body.length === 0 ? '' : `: ${shorten(toLine(body))}`}`,
    ),
    changes: messages.map(({ id }) => ({ key: id, action })),
  };
}

export function warnOfCompensations(name: string, messages: readonly ListedMessage[]): void {
  const warning = openCompensations(name, messages);
  if (warning !== undefined) noteWarning(warning);
}
