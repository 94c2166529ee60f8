import { type ErrorCode, StoreError } from '../../lib/base/errors.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { pointerTo } from '../../lib/schema/json-pointer.ts';
import { ERRORS_MAX } from '../shared/input-validator.ts';
import { type ProblemCode, PROBLEMS } from '../shared/problem-codes.ts';
import { Problem, problemOf } from '../shared/problem.ts';

/** Refusals that a caller of this API can cause. */
const REFUSALS: { readonly [Code in ErrorCode]?: ProblemCode } = {
  BAD_REQUEST: 'invalid',
  KEY_INVALID: 'invalid',
  DENIED: 'not-allowed',
  DUPLICATE: 'duplicate',
  DEFINITION_CONFLICT: 'index-unusable',
  INDEX_FAILED: 'index-unusable',
  INDEX_UNKNOWN: 'index-unusable',
  REVISION_COMPACTED: 'revision-gone',
  REVISION_FUTURE: 'revision-gone',
  VALUE_TOO_LARGE: 'body-too-large',
  FRAME_TOO_LARGE: 'body-too-large',
};

/** Advice for a value that does not fit its schema. */
export const SCHEMA_ADVICE =
  'Correct the fields that `errors` names. Dates, bigints and bytes are written like {"$date":"2030-01-31T12:00:00Z"}, {"$bigint":"1"} and {"$bytes":"AP8="}.';

/** Matches advice of the client that names one of its functions. */
const FUNCTION_CALL = /\w\([^)]*\)/;

interface FailureContext {
  /** Whether a write may have been sent to the cluster. */
  readonly changes: boolean;
  /** Returns the pointer to the field that a schema's issue concerns. */
  readonly locate?: (path: readonly PropertyKey[]) => string;
}

/** Converts any error to a problem that states its outcome. */
export function toApiProblem(error: unknown, context: FailureContext): Problem {
  const problem = refusalOf(error, context) ?? problemOf(error, context);
  if (problem.details.outcome !== undefined) return problem;
  const isBug = problem.code === 'internal' && !(error instanceof StoreError);
  return problem.with({
    outcome: problem.code === 'unknown-outcome' || (isBug && context.changes) ? 'unknown' : 'not-applied',
    ...(problem.code === 'not-allowed' && {
      advice: "Grant the permission that `detail` names to a role of the token's user.",
    }),
  });
}

function refusalOf(error: unknown, { changes, locate = pointerTo }: FailureContext): Problem | undefined {
  if (!(error instanceof StoreError)) return undefined;
  const { message, outcome, issues, indexName, cause } = error;
  if (changes && outcome === 'unknown') return new Problem('unknown-outcome', message);
  if (isObject(cause) && (cause['reason'] === 'message-gone' || cause['reason'] === 'cancelled'))
    return new Problem('job-gone', 'the job has ended, or another worker has it');
  const code = REFUSALS[error.code];
  const errors = issues?.slice(0, ERRORS_MAX).map(({ path = [], message: detail }) => ({
    in: 'body',
    pointer: locate(Array.from(path, (each) => (typeof each === 'object' ? each.key : each))),
    detail,
  }));
  const own =
    code === 'revision-gone' ? {} : { advice: errors === undefined ? adviceFor(error) : SCHEMA_ADVICE };
  return (
    code && new Problem(code, message, { cause: error, ...own, ...withoutUndefined({ errors, indexName }) })
  );
}

/** Returns advice that a caller without the JavaScript client can follow. */
function adviceFor({ code, advice, cause }: StoreError): string {
  const { reason, lackedSpace } = isObject(cause) ? cause : {};
  if (code === 'INDEX_FAILED') {
    const repair =
      lackedSpace === true
        ? 'Free some space'
        : 'Correct the documents that `npx kvorum collection show` names';
    return `${repair}, and restart the API server, which builds the index again.`;
  }
  if (code === 'INDEX_UNKNOWN')
    return 'Repeat the request as a user who may write the collection, which builds the index.';
  if (reason === 'too-much-work') return 'Split the transaction.';
  if (reason === 'not-indexable')
    return 'Send text, a number, a date, a boolean, bytes or null in an indexed field.';
  return FUNCTION_CALL.test(advice) ? PROBLEMS[REFUSALS[code] ?? 'invalid'].advice : advice;
}
