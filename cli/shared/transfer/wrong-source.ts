import { open } from 'node:fs/promises';
import { shellQuote } from '../../../src/lib/text/shell-quote.ts';
import { EXIT } from '../../output/exit-status.ts';
import { badUsage, CommandFailure } from '../../output/failure.ts';

type ImportCommand = 'etcd import' | 'consul import' | 'import';

const START_BYTES = 4_096;

/** What the source of each import command is, and how it begins, read as Latin-1. */
const SOURCES: Readonly<Record<ImportCommand, readonly [what: string, start: RegExp]>> = {
  'etcd import': ['a snapshot or a dump of etcd', /^.{16}\xed\xda\f\xed|^[^{]{0,8}\{\s*"header"\s*:/s],
  'consul import': [
    'an export or a service definition of Consul',
    /"(?:flags|ServiceName|services?|checks?)"\s*:|^[ \t]*(?:service|check)s?[ \t]*(?:=[ \t]*)?[[{]/im,
  ],
  import: ['an export of Kvorum', /"created"\s*:/],
};

/**
 * Returns the failure for a file that an import cannot read. It names the right command if the file is meant for another.
 *
 * @param start - the start of the text, if the file is standard input
 */
export async function wrongSource(
  command: ImportCommand,
  file: string,
  message: string,
  start = '',
): Promise<CommandFailure> {
  const text = file === '-' ? start.slice(0, START_BYTES) : await startOf(file).catch(() => '');
  const found = Object.entries(SOURCES).find(([, [, begins]]) => begins.test(text));
  if (found === undefined || found[0] === command) return badUsage(message);
  const [other, [what]] = found;
  const advice = `Run \`npx kvorum ${other} ${shellQuote(file)}\`.`;
  return new CommandFailure('BAD_USAGE', EXIT.badUsage, `nothing was imported: the file is ${what}`, advice);
}

async function startOf(path: string): Promise<string> {
  const file = await open(path);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(START_BYTES), 0, START_BYTES, 0);
    return buffer.toString('latin1', 0, bytesRead);
  } finally {
    await file.close();
  }
}
