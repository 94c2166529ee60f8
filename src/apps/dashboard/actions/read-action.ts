import type { IncomingMessage } from 'node:http';
import { Type } from 'typebox';
import { Compile } from 'typebox/compile';
import { refuseCrossOrigin } from '../../shared/origin-checks.ts';
import { Problem } from '../../shared/problem.ts';
import { readBody } from '../../shared/read-body.ts';
import { Refusal } from '../../shared/refusal.ts';
import { FIELD_TYPES } from '../document-field.ts';
import type { SqlRequest } from '../sql/sql-messages.ts';
import type { DashboardAction } from './action.ts';

/** Maximum size of a request body. It fits any key's value that the page can edit, including JSON escapes. */
const BODY_BYTES_MAX = 500_000;
/** Longest silence that the dashboard can set: one week. */
const HOURS_MAX = 168;

const text = Type.String({ maxLength: 1_024 });
const revision = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const document = { collection: text, key: Type.Union([Type.String(), Type.Number()]), version: text };
const field = Type.Object({ name: Type.String(), type: Type.Enum(FIELD_TYPES), text: Type.String() });
const run = { queue: text, id: revision };

const SQL_SCHEMA = Compile(Type.Object({ statement: Type.String() }));
const ACTION_SCHEMA = Compile(
  Type.Union([
    Type.Object({ kind: Type.Literal('drain'), service: text, id: text, undo: Type.Boolean() }),
    Type.Object({
      kind: Type.Literal('put'),
      key: Type.String(),
      value: Type.String(),
      ifRevision: revision,
      keepTtl: Type.Boolean(),
    }),
    Type.Object({ kind: Type.Literal('delete'), key: Type.String(), ifRevision: revision }),
    Type.Object({ kind: Type.Literal('restore'), key: Type.String(), revision, ifRevision: revision }),
    Type.Object({ kind: Type.Literal('dismiss'), service: text, reason: text }),
    Type.Object({ kind: Type.Literal('rollback'), revision, base: revision, reason: text }),
    Type.Object({
      kind: Type.Literal('silence'),
      name: text,
      subject: text,
      hours: Type.Integer({ minimum: 1, maximum: HOURS_MAX }),
      reason: text,
    }),
    Type.Object({
      kind: Type.Literal('queue'),
      queue: text,
      verb: Type.Enum(['return', 'run', 'pause', 'resume']),
    }),
    Type.Object({
      kind: Type.Literal('edit-document'),
      ...document,
      set: Type.Array(field),
      unset: Type.Array(Type.String()),
      force: Type.Optional(Type.Boolean()),
    }),
    Type.Object({ kind: Type.Literal('delete-document'), ...document }),
    Type.Object({ kind: Type.Literal('retry-run'), ...run }),
    Type.Object({ kind: Type.Literal('retry-from'), ...run, step: text, force: Type.Boolean() }),
    Type.Object({ kind: Type.Literal('promote-run'), ...run }),
    Type.Object({ kind: Type.Literal('signal-run'), ...run, name: text, data: Type.String() }),
    Type.Object({
      kind: Type.Literal('cancel-run'),
      ...run,
      reason: text,
      force: Type.Optional(Type.Boolean()),
    }),
  ]),
);

/**
 * Reads the action from a dashboard page's request.
 *
 * @throws Refusal if the body is invalid, or if the request may be cross-site (CSRF): a browser would send such a
 *   request with the viewer's credentials
 */
export async function readAction(request: IncomingMessage): Promise<DashboardAction> {
  const body = await readOwnBody(request);
  if (!ACTION_SCHEMA.Check(body)) throw new Refusal(400, 'This dashboard does not support that action.');
  return body;
}

/** Like `readAction`, for a statement of the SQL page. */
export async function readSqlRequest(request: IncomingMessage): Promise<SqlRequest> {
  const body = await readOwnBody(request);
  if (!SQL_SCHEMA.Check(body)) throw new Refusal(400, 'The request has no statement.');
  return body;
}

function readOwnBody(request: IncomingMessage): Promise<unknown> {
  refuseCrossOrigin(request);
  return readBody(request, BODY_BYTES_MAX).catch((error: unknown) => {
    if (error instanceof Problem) throw new Refusal(400, error.message);
    throw error;
  });
}
