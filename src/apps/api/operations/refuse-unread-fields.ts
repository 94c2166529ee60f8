import { UnknownFields } from '../../../client/collection/definition/unknown-fields.ts';
import { readAnyShape } from '../../../client/collection/shape/read-shape.ts';
import type { JobSchema } from '../../../client/jobs/job-shape.ts';
import type { Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { isStandardSchema, outputOf } from '../../../lib/codec/standard-schema.ts';
import { pointerTo } from '../../../lib/schema/json-pointer.ts';
import { ERRORS_MAX, invalidFieldsProblem } from '../../shared/input-validator.ts';

const INPUT_SHAPES = new WeakMap<JobSchema, Shape>();

/**
 * Refuses the fields of an input, a result or a signal that its readers would strip. `field` types refuse those themselves.
 *
 * @param field - the field of the operation that has the value
 * @throws Problem `invalid`
 */
export function refuseUnreadFields(schema: JobSchema | undefined, field: string, value: unknown): void {
  if (schema === undefined || !isStandardSchema(schema)) return;
  const shape = INPUT_SHAPES.get(schema) ?? readAnyShape(schema, 'input');
  INPUT_SHAPES.set(schema, shape);
  const { losses } = new UnknownFields(value, outputOf(schema, value), {
    mode: 'replace',
    shape,
    derived: [],
  });
  if (losses.length === 0) return;
  throw invalidFieldsProblem(
    losses.slice(0, ERRORS_MAX).map(({ path }) => ({
      in: 'body',
      pointer: pointerTo([field, ...path]),
      detail: 'is not a field of the schema',
    })),
  );
}
