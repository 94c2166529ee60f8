import { type TSchema, Type } from 'typebox';
import { readShape, type Side } from '../../client/collection/shape/read-shape.ts';
import { ANY, hasKind, isAny } from '../../client/collection/shape/shape-variants.ts';
import type { DefinedJob } from '../../client/jobs/define-job.ts';
import type { Shape as JobShape } from '../../client/jobs/job-shape.ts';
import type { Shape, ShapeVariant } from '../../core/machine/features/collection/collection-types.ts';
import { unreachable } from '../../lib/base/assert.ts';
import { isObject } from '../../lib/base/is-object.ts';
import type { RouteDescription } from '../shared/route.ts';
import type { ApiRoute } from './api-route.ts';
import type { Definitions } from './definitions.ts';
import { type Payload, PAYLOAD_KEYWORD, tagged } from './field-schemas.ts';

/** What a route is documented for: a definition, or a signal of a workflow. */
interface Subject {
  /** Values of the path's parameters. */
  readonly names: Readonly<Record<string, string>>;
  readonly shapes: { readonly [Name in Payload]?: Shape };
}

/** Describes each route once for each definition that it serves, with the application's schemas. */
export function describeRoutes(
  routes: readonly ApiRoute[],
  definitions: Definitions,
): readonly RouteDescription[] {
  const all = ['{collection}', '{job}', '{workflow}', '{workflow}{name}'].flatMap((path) =>
    subjectsOf(path, definitions),
  );
  return routes.flatMap((route) =>
    subjectsOf(route.path, definitions).map((subject) => describe(route, subject, all)),
  );
}

function subjectsOf(path: string, definitions: Definitions): readonly Subject[] {
  if (path.includes('{collection}'))
    return definitions.all('collection').map(({ name, shape }) => ({
      names: { collection: name },
      shapes: { NewDocument: shape.input, Document: shape.stored },
    }));
  if (path.includes('{job}'))
    return definitions.all('job').map((job) => ({ names: { job: job.name }, shapes: shapesOf(job) }));
  if (!path.includes('{workflow}')) return [{ names: {}, shapes: {} }];
  return definitions.all('workflow').flatMap(({ name: workflow, job, signals }): readonly Subject[] =>
    path.includes('{name}')
      ? Array.from(signals, ([name, data]) => ({
          names: { workflow, name },
          shapes: { Data: sideOf(data, 'input') },
        }))
      : [{ names: { workflow }, shapes: shapesOf(job) }],
  );
}

function shapesOf({ input, output, hasResult }: DefinedJob<unknown, unknown>): Subject['shapes'] {
  return {
    Input: sideOf(input, 'input'),
    ReceivedInput: sideOf(input, 'output'),
    ...(hasResult && { NewResult: sideOf(output, 'input'), Result: sideOf(output, 'output') }),
  };
}

function sideOf({ schema }: JobShape<unknown>, side: Side): Shape {
  return schema === undefined ? ANY : readShape(schema, side);
}

function describe(route: ApiRoute, subject: Subject, all: readonly Subject[]): RouteDescription {
  const { names } = subject;
  const { operationId, body, responses, problems = [] } = route;
  const identifiers = Object.values(names).map(toIdentifier);
  const path = route.path.replaceAll(/\{(\w+)\}/g, (whole, name: string) =>
    name in names ? encodeURIComponent(names[name] ?? '') : whole,
  );
  const fill = <Schema>(schema: Schema): Schema =>
    JSON.parse(JSON.stringify(schema), (_, value: unknown) => {
      const name = isObject(value) ? (value[PAYLOAD_KEYWORD] as Payload | undefined) : undefined;
      if (name === undefined) return value;
      // A route that names no definition, such as the transaction route, accepts the payloads of all definitions.
      const owners = identifiers.length > 0 ? [subject] : all.filter(({ shapes }) => name in shapes);
      return unionOf(owners.map((owner) => payloadSchema(owner, name)));
    });
  return {
    ...route,
    path,
    operationId: [operationId, ...identifiers].join('.'),
    group: Object.entries(names)[0]?.join(' ') ?? path.split('/')[2] ?? '',
    gate: { who: 'users with the permission' },
    parameters: Object.fromEntries(
      Array.from(path.matchAll(/\{(\w+)\}/g), ([, name]) => [name, Type.String()]),
    ),
    ...(body && { body: fill(withRequiredPayloads(body, subject)) }),
    responseHeaders: {
      ...route.responseHeaders,
      ...(route.headers?.['idempotency-key'] && {
        'idempotent-replayed': 'true if an earlier request was applied instead',
      }),
    },
    responses: { ...responses, ...fill(responses) },
    problems: ['token-needed', 'origin-not-allowed', ...problems],
  };
}

/** A payload may be left out only if its definition accepts nothing or an empty object. */
function withRequiredPayloads(body: TSchema, { shapes }: Subject): TSchema {
  if (!Type.IsObject(body)) return body;
  const needed = Object.entries(body.properties).flatMap(([name, schema]) => {
    const shape = shapes[Reflect.get(schema, PAYLOAD_KEYWORD) as Payload] ?? ANY;
    const mayBeEmpty = shape.some(
      ({ kind, fields = {} }) => kind === 'object' && !Object.values(fields).some(isRequired),
    );
    return isRequired(shape) && !mayBeEmpty ? [name] : [];
  });
  return needed.length === 0 ? body : { ...body, required: [...(body.required ?? []), ...needed] };
}

function isRequired(shape: Shape): boolean {
  return !hasKind(shape, 'absent') && !isAny(shape);
}

function payloadSchema({ names, shapes }: Subject, name: Payload): TSchema {
  const schema = toJsonSchema(shapes[name] ?? ANY);
  const title = [...Object.values(names).map(toIdentifier), name].join('.');
  return 'properties' in schema ? { ...schema, title } : schema;
}

/** Escapes the characters that OpenAPI does not allow in the name of a component. */
function toIdentifier(name: string): string {
  return name.replaceAll(/[^\w.-]/gu, (character) => `_${character.codePointAt(0)?.toString(16)}_`);
}

function toJsonSchema(shape: Shape): TSchema {
  return unionOf(shape.filter(({ kind }) => kind !== 'absent').map(variantSchema));
}

function unionOf(anyOf: readonly TSchema[]): TSchema {
  return anyOf.length > 1 ? { anyOf } : (anyOf[0] ?? {});
}

function variantSchema(variant: ShapeVariant): TSchema {
  const values = variant.values?.map((text): unknown => JSON.parse(text));
  return { ...kindSchema(variant), ...(values?.some(isObject) === false && { enum: values }) };
}

function kindSchema({ kind, fields = {}, items }: ShapeVariant): TSchema {
  switch (kind) {
    case 'object': {
      const entries = Object.entries(fields);
      return {
        type: kind,
        properties: Object.fromEntries(entries.map(([name, shape]) => [name, toJsonSchema(shape)])),
        required: entries.filter(([, shape]) => isRequired(shape)).map(([name]) => name),
        ...(items && { additionalProperties: toJsonSchema(items) }),
      };
    }
    case 'list':
      return Type.Array(toJsonSchema(items ?? ANY));
    case 'set':
    case 'map':
      return tagged(`$${kind}`, Type.Array(toJsonSchema(items ?? ANY)));
    case 'date':
      return tagged('$date', Type.String({ format: 'date-time' }));
    case 'bytes':
    case 'bigint':
      return tagged(`$${kind}`);
    case 'text':
      return Type.String();
    case 'number':
    case 'integer':
    case 'boolean':
    case 'null':
      return { type: kind };
    case 'any':
    case 'absent':
      return {};
    default:
      return unreachable(kind);
  }
}
