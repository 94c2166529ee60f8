import { readRelease } from '../../../../src/lib/process/release.ts';
import { type EventLog, type LogFormat, lineLog } from '../../../../src/node/event-log.ts';
import { context } from '../../../context.ts';

/** Creates a node's log on stderr. Once the node has started, each JSON line includes its id. */
export function nodeLog(format: LogFormat): EventLog {
  const own = { service: 'kvorum-node', instance: undefined as string | undefined };
  const log = lineLog(format, (line) => context().stderr.write(line), { version: readRelease() }, own);
  return {
    ...log,
    info: (event, fields) => {
      if (event === 'node started') own.instance = `n${fields?.['node']}`;
      log.info(event, fields);
    },
  };
}
