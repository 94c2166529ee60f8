/**
 * The commands whose `--json` may print lines, each with the case in which it does; empty for always. They follow events,
 * or list without a bound. All other commands print one value.
 */
const JSON_LINES: Readonly<Record<string, string>> = {
  audit: '',
  'backup restore': 'with --exact',
  'backup run': '',
  'backup undo': '',
  'cert show': '',
  'cluster start': 'without --detach',
  'collection export': 'without a file',
  'collection watch': '',
  'elect lead': 'with --watch',
  events: '',
  export: 'without a file',
  'gateway export': 'with --follow',
  'gateway start': '',
  'gateway top': 'without --once',
  logs: '',
  'machine dump': '',
  'queue history': '',
  'queue list': 'for the messages of a queue',
  'queue work': '',
  schedule: '',
  'service watch': '',
  'shop order archive': 'on a schedule',
  sql: 'for several statements',
  top: 'without --once',
  watch: '',
};

/** The commands whose standard output is that of the user's program. */
const PROGRAM_RUNNERS: readonly string[] = ['exec', 'lock hold', 'run'];

/**
 * Returns the help text of a command's `--json`.
 *
 * @param path - the command as it is typed, such as `service watch`
 */
export function jsonHelpOf(path: string): string {
  if (PROGRAM_RUNNERS.includes(path)) return "print Kvorum's errors as JSON";
  if (!Object.hasOwn(JSON_LINES, path)) return 'print one JSON value';
  const when = JSON_LINES[path];
  return when === '' ? 'print one JSON value per line' : `print JSON; ${when}, one value per line`;
}
