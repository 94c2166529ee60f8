import { parseArgs, type ParseArgsConfig } from 'node:util';
import { errorMessage } from '../src/lib/base/errors.ts';

type Options = NonNullable<ParseArgsConfig['options']>;
type Values<T extends Options> = ReturnType<typeof parseArgs<{ options: T }>>['values'];

/** Exit status for wrong usage, the same as that of `kvorum`. */
const BAD_USAGE = 2;

/**
 * Parses the flags of an npm script. With `--help`, prints the available flags and exits. With an unknown flag, prints
 * an error and exits with status 2.
 *
 * @param script - what follows `npm run`, such as `bench` or `stress -- fuzz`
 */
export function scriptFlags<const T extends Options>(script: string, options: T): Values<T> {
  const flags = script.includes(' -- ') ? '[FLAGS]' : '[-- FLAGS]';
  const help = `npm run ${script} ${flags}\n\n${Object.entries(options).map(line).join('\n')}`;
  try {
    const parsed = parseArgs({ options: { ...options, help: { type: 'boolean', short: 'h' } } });
    const { help: isHelp, ...values } = parsed.values as Values<T> & { help?: boolean };
    if (isHelp !== true) return values as unknown as Values<T>;
    console.info(help);
    process.exit(0);
  } catch (error) {
    console.error(`${errorMessage(error)}\n\n${help}`);
    process.exit(BAD_USAGE);
  }
}

function line([name, { type, default: otherwise }]: [string, Options[string]]): string {
  if (type === 'boolean') return `  --${name}`;
  const flag = `  --${name} VALUE`;
  return otherwise === undefined ? flag : `${flag.padEnd(FLAG_WIDTH)} (default: ${String(otherwise)})`;
}

const FLAG_WIDTH = 24;
