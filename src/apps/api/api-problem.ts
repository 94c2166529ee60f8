import { type ErrorCode, StoreError } from '../../lib/base/errors.ts';
import { isObject } from '../../lib/base/is-object.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { ERRORS_MAX } from '../shared/input-validator.ts';
import { pointerTo } from '../shared/json-pointer.ts';
import type { ProblemCode } from '../shared/problem-codes.ts';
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

const SCHEMA_ADVICE =
  'Correct the fields that `errors` names. Dates, bigints and bytes are written like {"$date":"2030-01-31T12:00:00Z"}, {"$bigint":"1"} and {"$bytes":"AP8="}.';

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
  const { message, advice, outcome, issues, indexName, cause } = error;
  if (changes && outcome === 'unknown') return new Problem('unknown-outcome', message);
  if (isObject(cause) && (cause['reason'] === 'message-gone' || cause['reason'] === 'cancelled'))
    return new Problem('job-gone', 'the job has ended, or another worker has it');
  const code = REFUSALS[error.code];
  const errors = issues?.slice(0, ERRORS_MAX).map(({ path = [], message: detail }) => ({
    in: 'body',
    pointer: locate(Array.from(path, (each) => (typeof each === 'object' ? each.key : each))),
    detail,
  }));
  const own = code === 'revision-gone' ? {} : { advice: errors === undefined ? advice : SCHEMA_ADVICE };
  return (
    code && new Problem(code, message, { cause: error, ...own, ...withoutUndefined({ errors, indexName }) })
  );
}
