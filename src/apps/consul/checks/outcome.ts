import { CHECK_OUTPUT_LENGTH_MAX } from '../../../core/machine/features/registry/registry-limits.ts';
import type { InstanceCheck } from '../../../core/machine/features/registry/registry-types.ts';
import type { CheckStatus } from './check-definition.ts';

/** Result of one run of a check. */
export type Outcome = Pick<InstanceCheck, 'status' | 'output'>;

/** Creates a check result, truncating the output to its limit. */
export function outcome(status: CheckStatus, output: string): Outcome {
  const text = output.replaceAll('\0', '').toWellFormed();
  const short =
    text.length <= CHECK_OUTPUT_LENGTH_MAX ? text : `${text.slice(0, CHECK_OUTPUT_LENGTH_MAX - 1)}…`;
  return { status, output: short.toWellFormed() };
}

export function failed(error: unknown): Outcome {
  const { message, code } = error as NodeJS.ErrnoException;
  return outcome('critical', message || (code ?? 'failed'));
}
