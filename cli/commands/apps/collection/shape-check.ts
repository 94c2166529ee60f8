/** Checks the writes of commands against the shape that the application has published. */

import type { Command } from 'commander';
import { toJson } from '../../../../src/client/collection/plain-objects.ts';
import { checkShape } from '../../../../src/client/collection/shape/check-shape.ts';
import type { PublishedShapes } from '../../../../src/client/collection/shape/published-shapes.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { CommandFailure } from '../../../output/failure.ts';
import { printWarning } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';

export interface ForceFlag {
  readonly force?: boolean;
}

export function addForceFlag(command: Command): Command {
  return command.option('--force', "write values that the collection's published shape does not allow");
}

/**
 * Checks the fields in which a document differs from the stored one.
 *
 * @throws CommandFailure BAD_USAGE for a wrong kind or enum value, or an unknown or missing field, unless it is forced
 */
export async function checkWrite(
  shapes: PublishedShapes,
  document: unknown,
  stored: unknown,
  { force = false }: ForceFlag,
): Promise<void> {
  const json = toJson(document);
  const before = toJson(stored);
  const issues = checkShape(force ? shapes.united : await shapes.forWrite(json, before), json, before);
  if (!force && issues.length > 0) {
    const message = printable(issues.map((issue) => issue.message).join('; '));
    const advice = "The application's schema says so. Correct the document, or add --force.";
    throw new CommandFailure('BAD_USAGE', EXIT.badUsage, message, advice, 'not-applied');
  }
  for (const { message } of issues) printWarning(message);
}
