import type { OrderEventKind, OrderJob } from '../../core/machine/features/shop/shop-types.ts';
import { checkRelease } from '../../lib/base/check-release.ts';
import { errorMessage, StoreError } from '../../lib/base/errors.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { badRequest } from '../../lib/base/read-fields.ts';
import { wrongArgument } from '../../lib/base/require-argument.ts';
import type { DefinedJob } from '../jobs/define-job.ts';

/** A job of any input and result. */
export type AnyJob = DefinedJob<unknown, unknown, never, never>;

/** The lowest and the highest ID of an order. IDs get 15 digits after a restore. */
const ORDER_ID_BOUNDS = [1, 999_999_999_999_999];

/**
 * Refuses a job whose workers could not process what a subscription sends.
 *
 * @throws StoreError BAD_REQUEST
 */
export function checkOrderJob(kind: OrderEventKind, job: AnyJob): void {
  requireJob(job, 'subscribe()');
  const what = `the job ${JSON.stringify(job.name)}`;
  if (job.limit !== undefined)
    throw badRequest(
      `${what} has a limit, which a subscription cannot apply`,
      'Remove `limit`, or use `rate`.',
    );
  for (const orderId of ORDER_ID_BOUNDS) {
    const input = JSON.stringify({ kind, orderId } satisfies OrderJob);
    try {
      job.input.read(input);
    } catch (error) {
      throw new StoreError('BAD_REQUEST', `${what} rejects the input ${input}: ${errorMessage(error)}`, {
        outcome: 'not-applied',
        advice:
          'Declare its fields as { kind: field.text(), orderId: field.integer() }, or only one of them.',
        cause: error,
      });
    }
  }
}

/**
 * Refuses anything but the result of `defineJob`.
 *
 * @throws StoreError BAD_REQUEST
 */
export function requireJob(job: AnyJob, call: string): void {
  checkRelease(job, 'job');
  if (isObject(job) && 'job' in job && 'signals' in job)
    throw badRequest(
      `${call} takes a job, not a workflow`,
      'Subscribe a job whose handler starts the workflow.',
    );
  if (!isObject(job) || job.input === undefined || typeof job.name !== 'string')
    throw wrongArgument(
      job,
      'the result of defineJob()',
      `the job of ${call}`,
      "shop.subscribe('order-paid', defineJob('ship'))",
    );
}
