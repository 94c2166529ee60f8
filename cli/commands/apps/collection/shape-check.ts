/** Checks the writes of commands against the shape that the application has published. */

import { isDeepStrictEqual } from 'node:util';
import type { Command } from 'commander';
import { toJson } from '../../../../src/client/collection/plain-objects.ts';
import { checkShape } from '../../../../src/client/collection/shape/check-shape.ts';
import type { PublishedShapes } from '../../../../src/client/collection/shape/published-shapes.ts';
import { isAny } from '../../../../src/client/collection/shape/shape-variants.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { CommandFailure } from '../../../output/failure.ts';
import { printWarning } from '../../../output/output.ts';
import { printable } from '../../../output/printable.ts';

export interface ForceFlag {
  readonly force?: boolean;
}

export function addForceFlag(command: Command): Command {
  return command.option(
    '--force',
    "write values that the collection's published shape does not allow, and leave derived fields as they are",
  );
}

/** Whether `checkWrite` may refuse a write. A collection may derive fields although its shapes allow any document. */
export function restrictsWrites({ derivesFields, united }: PublishedShapes): boolean {
  return derivesFields || !isAny(united);
}

/**
 * Checks the fields in which a document differs from the stored one.
 *
 * @throws CommandFailure BAD_USAGE for a wrong kind or enum value, or an unknown or missing field, unless it is forced
 */
export function checkWrite(
  shapes: PublishedShapes,
  document: unknown,
  stored: unknown,
  { force = false }: ForceFlag,
): void {
  const json = toJson(document);
  const before = toJson(stored);
  if (!isDeepStrictEqual(json, before)) refuseStaleFields(shapes, { force });
  const issues = checkShape(shapes.united, json, before);
  if (!force && issues.length > 0) {
    const message = printable(issues.map((issue) => issue.message).join('; '));
    const advice =
      "The application's schema says so. Correct the document, run that schema with --schema, or add --force.";
    throw new CommandFailure('BAD_USAGE', EXIT.badUsage, message, advice, 'not-applied');
  }
  for (const { message } of issues) printWarning(message);
}

/**
 * Only the application's `derive` knows from which fields it computes others, so any change without it may leave those stale.
 *
 * @throws CommandFailure BAD_USAGE if the collection has derived fields, unless the write is forced
 */
export function refuseStaleFields({ derivesFields }: PublishedShapes, { force = false }: ForceFlag): void {
  if (!derivesFields || force) return;
  const message =
    "the collection has derived fields, which a write without the application's definition would leave stale";
  const advice =
    'Name the module that exports the definition with --schema, or add --force to write them as they are.';
  throw new CommandFailure('BAD_USAGE', EXIT.badUsage, message, advice);
}
