import type { Command } from 'commander';
import { nearestWord } from '../../../../src/lib/base/nearest-word.ts';
import { context } from '../../../context.ts';
import { badUsage } from '../../../output/failure.ts';

const PREFIX = 'KVORUM_BACKUP_';

/** `backup run` sets this variable for the commands of `--pipe` and `--after`, which may be backup commands. */
const FILE_VARIABLE = 'KVORUM_BACKUP_FILE';

/** Matches what Kubernetes sets for a Service whose name starts with `kvorum-backup`. */
const KUBERNETES_VARIABLE = /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_[A-Z]+)?)$/;

/**
 * Refuses a `KVORUM_BACKUP_` variable that no subcommand of `backup` reads. A misspelled one could leave a backup
 * unencrypted, or delete backups that were meant to be kept.
 *
 * @throws CommandFailure BAD_USAGE
 */
export function refuseUnknownVariables(backup: Command): void {
  const known = backup.commands.flatMap(({ options }) => options.flatMap(({ envVar }) => envVar ?? []));
  const unknown = Object.keys(context().env).find(
    (name) =>
      name.startsWith(PREFIX) &&
      name !== FILE_VARIABLE &&
      !known.includes(name) &&
      !KUBERNETES_VARIABLE.test(name),
  );
  if (unknown === undefined) return;
  const meant = nearestWord(unknown, known);
  const remedy =
    meant === undefined ? 'give a variable of your own another prefix' : `did you mean ${meant}?`;
  throw badUsage(
    `the environment variable ${unknown} is unknown, and the prefix ${PREFIX} is reserved; ${remedy}`,
  );
}
