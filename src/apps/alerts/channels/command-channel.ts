import { Subprocess } from '../../../lib/process/subprocess.ts';
import { type Message, textOf, titleOf } from '../message.ts';
import type { AlertChannel } from './alert-channel.ts';

/** Runs a shell command for each message. The command gets the text on stdin, and the fields as environment variables. */
export function commandChannel(command: string): AlertChannel {
  return {
    name: `command ${command.split(/\s/, 1)[0]}`,
    send: async (message, signal) => {
      const running = new Subprocess([command], {
        shell: true,
        detached: true,
        stdio: ['pipe', 2, 2],
        env: { ...process.env, ...variablesOf(message) },
      });
      running.child.stdin?.end(`${textOf(message)}\n`);
      const [status, killer] = await running.wait(signal);
      if (status !== 0) throw new Error(`it exited with ${killer ?? `status ${status}`}`);
    },
  };
}

/** Returns the message's fields as environment variables. They are untrusted, so never put them in the command line. */
function variablesOf(message: Message): Readonly<Record<string, string>> {
  const fields = Object.entries({ ...message, title: titleOf(message) });
  return Object.fromEntries(fields.map(([name, value]) => [`ALERT_${name.toUpperCase()}`, value]));
}
