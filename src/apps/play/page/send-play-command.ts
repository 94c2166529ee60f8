import { type CommandResult, postCommand } from '../../shared/post-command.ts';
import type { PlayCommand } from '../play-protocol.ts';

/** Sends a command to the server, which responds to commands in the order sent. */
export type Send = (order: PlayCommand) => Promise<CommandResult>;

export const NO_RESPONSE = 'The server does not respond. Is `npx kvorum play` still running?';

/** Id of this page, with which the server looks up its run. Each tab has its own id. */
export const PAGE_ID: string = crypto.randomUUID();

export function sendPlayCommand(order: PlayCommand): Promise<CommandResult> {
  return postCommand(`order?page=${PAGE_ID}`, order, NO_RESPONSE);
}
