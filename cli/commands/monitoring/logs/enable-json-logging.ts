import { PROGRAM_KINDS } from '../../../../cluster/supervisor/program-kinds.ts';
import { jsonLineOf } from '../../../../src/operations/logs/log-line.ts';
import { context } from '../../../context.ts';

const { node: _, ...KINDS } = PROGRAM_KINDS;
/** Long-running commands, mapped to the service names under which they log. */
const SERVERS: ReadonlyMap<string, string> = new Map([
  ...Object.entries(KINDS).map(([kind, { words }]) => [words.join(' '), kind] as const),
  ['run', 'run'],
  ['up', 'up'],
  ['queue work', 'work'],
  ['schedule', 'schedule'],
]);

/**
 * Makes a long-running command write all its output as JSON lines if `KVORUM_LOG` is `json`. Otherwise, as in a
 * terminal, the output is plain text.
 *
 * @param command - the command path, such as `gateway start`
 */
export function enableJsonLogging(command: string): void {
  const service = SERVERS.get(command);
  if (service === undefined || context().env['KVORUM_LOG'] !== 'json') return;
  const own = { service: `kvorum-${service}`, pid: process.pid };
  for (const stream of [context().stdout, context().stderr]) {
    const write = stream.write.bind(stream) as (text: unknown, ...rest: unknown[]) => boolean;
    stream.write = (text: unknown, ...rest: unknown[]): boolean => {
      // Pass access log lines through unchanged: they are already JSON, and arrive in batches.
      if (typeof text !== 'string' || text.startsWith('{"time":') || text.trim() === '')
        return write(text, ...rest);
      return write(`${jsonLineOf(text.trimEnd(), own)}\n`, ...rest);
    };
  }
}
