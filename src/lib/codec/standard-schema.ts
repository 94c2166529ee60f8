/** Validation by any library that implements Standard Schema (https://standardschema.dev): zod, valibot, arktype and others. */
import { type SchemaIssue, StoreError } from '../base/errors.ts';

/** A schema of a validation library that implements Standard Schema, version 1. It turns an `Input` into an `Output`. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The outcome of validating a value with a Standard Schema. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** Maximum number of a schema's issues that an error message lists. */
const ISSUES_MAX = 5;

/** Whether a value is a Standard Schema. Some libraries' schemas are functions. */
export function isStandardSchema(value: unknown): value is StandardSchema {
  return '~standard' in Object(value);
}

/**
 * Validates a value, and returns the schema's output, with defaults and transformations applied.
 *
 * @param what - names the value in the error message, such as `the job "mail"`
 * @throws StoreError BAD_REQUEST if the value is invalid, or if the schema is asynchronous
 */
export function validate<Output>(
  what: string,
  schema: StandardSchema<unknown, Output>,
  value: unknown,
): Output {
  const result = schema['~standard'].validate(value);
  if ('then' in result) {
    result.catch(() => undefined);
    throw new StoreError('BAD_REQUEST', `the schema of ${what} is asynchronous, or has thrown an error`, {
      advice: 'Use a synchronous schema, and make asynchronous checks in your own code.',
    });
  }
  if (result.issues === undefined) return result.value;
  // Copies the issues first, since some libraries return a subclass of Array.
  const issues = [...result.issues].map(({ message, path = [] }) => {
    const keys = [...path].map((part) => String(typeof part === 'object' ? part.key : part));
    return keys.length === 0 ? message : `${keys.join('.')}: ${message}`;
  });
  const more = issues.length > ISSUES_MAX ? `; and ${issues.length - ISSUES_MAX} more` : '';
  throw new StoreError(
    'BAD_REQUEST',
    `${what} is invalid: ${issues.slice(0, ISSUES_MAX).join('; ')}${more}`,
    { issues: [...result.issues] },
  );
}

/** Validates a value that need not fit. Returns undefined if the schema throws or is asynchronous. */
export function attempt(schema: StandardSchema, value: unknown): SchemaResult<unknown> | undefined {
  try {
    const result = schema['~standard'].validate(value);
    if (!('then' in result)) return result;
    result.catch(() => undefined);
  } catch {
    // A transformation may throw for a value that is already its output.
  }
  return undefined;
}

/** Returns the schema's output; undefined if the value does not fit. */
export function outputOf(schema: StandardSchema, value: unknown): unknown {
  const result = attempt(schema, value);
  return result?.issues === undefined ? result?.value : undefined;
}
