/**
 * Commands whose only work is an output of any length. A command that reports a verdict by its exit status, such as
 * `status`, does not belong here: it must reach its end.
 */
const OUTPUT_COMMANDS: ReadonlySet<string> = new Set([
  'alert events',
  'audit',
  'collection export',
  'collection query',
  'collection watch',
  'events',
  'export',
  'gateway top',
  'get',
  'history diff',
  'lease list',
  'log',
  'logs',
  'ls',
  'machine dump',
  'queue history',
  'queue list',
  'service list',
  'service watch',
  'shop order export',
  'shop order list',
  'shop product export',
  'shop product list',
  'shop user list',
  'sql',
  'top',
  'trace',
  'watch',
]);

/**
 * Whether a command ends once the reader of its output has gone. All others finish their work.
 *
 * @param path - the command as it is typed, such as `service watch`
 */
export function isOutputCommand(path: string, flags: Readonly<Record<string, unknown>>): boolean {
  return OUTPUT_COMMANDS.has(path) || (path === 'elect lead' && flags['watch'] === true);
}
