import { styleText } from 'node:util';
import type { SourcedLogLine } from '../../../../src/operations/logs/log-file.ts';
import type { Level } from '../../../../src/operations/logs/log-line.ts';
import { printable } from '../../../output/printable.ts';

const COLOURS: Readonly<Record<Level, 'gray' | 'green' | 'yellow' | 'red'>> = {
  debug: 'gray',
  info: 'green',
  warn: 'yellow',
  error: 'red',
};
/** Fields of a gateway access log line that appear in the text output. The JSON output has all fields. */
const REQUEST_FIELDS = ['requestId', 'service', 'instance', 'totalMs', 'error'];

export interface LineFormatOptions {
  /** Whether the output is a terminal that should get colours. */
  readonly hasColours: boolean;
  /** Length of the longest process name. */
  readonly width: number;
}

/** Formats a line for humans. Control characters are neutralized, so the line cannot manipulate a terminal. */
export function formatLogLine(line: SourcedLogLine, { hasColours, width }: LineFormatOptions): string {
  const { atMs, program, message, fields, level = 'info' } = line;
  const paint = (colour: 'dim' | (typeof COLOURS)[Level], text: string): string =>
    hasColours ? styleText(colour, text, { validateStream: false }) : text;
  const time = new Date(atMs).toISOString();
  const pairs = Object.entries(shownFields(fields)).flatMap(([name, value]) =>
    value === undefined || value === '' ? [] : [` ${name}=${valueText(value)}`],
  );
  const { method, path, status } = fields;
  const isRequest = method !== undefined && status !== undefined;
  const what = isRequest ? [message, method, path, status].map(valueText).join(' ') : message;
  return (
    `${paint('dim', hasColours ? time.slice(11, 23) : time)} ${program.padEnd(width)} ` +
    `${paint(COLOURS[level], level.padEnd(5))} ${plain(what)}${paint('dim', plain(pairs.join('')))}`
  );
}

/** Formats a line as JSON with the fields `time`, `level`, `program` and `message`, followed by the line's other fields. */
export function lineAsJson({ atMs, program, level = 'info', message, fields }: SourcedLogLine): string {
  return JSON.stringify({ time: new Date(atMs).toISOString(), level, program, message, ...fields });
}

/** Selects the fields to print: `REQUEST_FIELDS` for an access log line, otherwise all that do not identify the process. */
function shownFields(fields: SourcedLogLine['fields']): SourcedLogLine['fields'] {
  if (fields['method'] === undefined || fields['status'] === undefined) {
    const { program: _, service: __, instance: ___, pid: ____, ...others } = fields;
    return others;
  }
  return Object.fromEntries(REQUEST_FIELDS.map((name) => [name, fields[name]]));
}

function valueText(value: unknown): string {
  if (typeof value !== 'string') return JSON.stringify(value);
  return /^[\w.:/@,=+-]+$/.test(value) ? value : JSON.stringify(value);
}

/** Makes control characters harmless, and indents continuation lines, such as those of a stack trace. */
function plain(text: string): string {
  const lines = text.replaceAll('\t', '    ').split(/\r?\n/);
  return lines.map(printable).join('\n    ');
}
