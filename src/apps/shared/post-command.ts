import { CSRF_HEADER } from './csrf-header.ts';

/** A server's response to a command from its page. */
export interface CommandResult {
  /** Whether the command took effect. */
  readonly isDone: boolean;
  /** A message for the viewer; empty if the page already shows the result. */
  readonly text: string;
}

/** Sends a page's command to its server. If the server does not respond, the result has the text `noResponse`. */
export async function postCommand(url: string, command: object, noResponse: string): Promise<CommandResult> {
  try {
    const response = await fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/json', [CSRF_HEADER]: '1' },
      body: JSON.stringify(command),
    });
    if (response.ok) return (await response.json()) as CommandResult;
    return { isDone: false, text: await response.text() };
  } catch {
    return { isDone: false, text: noResponse };
  }
}
