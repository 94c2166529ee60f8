import type { TLocalizedValidationError } from 'typebox/error';

const TYPES: Readonly<Record<string, string>> = {
  integer: 'an integer',
  number: 'a number',
  string: 'a text',
  boolean: 'true or false',
  array: 'a list',
  object: 'an object',
  'string,number': 'a text or a number',
};

/**
 * Words a TypeBox error so that it follows the name of its field, as in "must be at least 1".
 *
 * @param schema - the schema that the value violates
 */
export function describeSchemaError(
  error: TLocalizedValidationError,
  schema: Readonly<Record<string, unknown>>,
): string {
  switch (error.keyword) {
    case 'type':
      return `must be ${TYPES[String(error.params.type)] ?? String(error.params.type)}`;
    case 'enum':
      return `must be one of ${error.params.allowedValues.join(', ')}`;
    case 'minimum':
      return `must be at least ${error.params.limit}`;
    case 'maximum':
      return `must be at most ${error.params.limit}`;
    case 'minLength':
      return error.params.limit === 1
        ? 'must not be empty'
        : `must have at least ${error.params.limit} characters`;
    case 'minItems':
      return error.params.limit === 1 ? 'must not be empty' : error.message;
    case 'maxLength':
      return `must have at most ${error.params.limit} characters`;
    case 'minProperties':
      return 'must have at least one field';
    case 'maxItems':
    case 'maxProperties':
      return `must have at most ${error.params.limit} items`;
    case 'pattern':
      return `must match: ${typeof schema['description'] === 'string' ? schema['description'] : String(error.params.pattern)}`;
    default:
      return error.message;
  }
}
