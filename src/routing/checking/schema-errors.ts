import { nearestWord } from '../../lib/base/nearest-word.ts';
import type { FieldPath, SettingsIssue } from '../../lib/config/settings-error.ts';
import { describeSchemaError } from '../../lib/schema/describe-schema-error.ts';
import { pointerSegments } from '../../lib/schema/json-pointer.ts';
import { type SchemaFinding, schemaFindings, groupOf } from './settings-schema.ts';

const TYPES: Readonly<Record<string, string>> = {
  number: 'a number',
  string: 'a string',
  boolean: 'true or false',
  array: 'a list, in which each item starts with `-`',
};

/** Maps field names from other proxies' configurations to Kvorum's route fields, for "did you mean" hints. */
const SYNONYMS: Readonly<Record<string, string>> = {
  addprefix: 'rewrite',
  address: 'to',
  auth_request: 'forwardAuth',
  authresponseheaders: 'headers',
  add_header: 'responseHeaders',
  backend: 'to',
  compression: 'compress',
  customrequestheaders: 'requestHeaders',
  customresponseheaders: 'responseHeaders',
  destination: 'to',
  domain: 'host',
  error_page: 'errorPages',
  errors: 'errorPages',
  gzip: 'compress',
  hostname: 'host',
  ipallowlist: 'allow',
  ipwhitelist: 'allow',
  location: 'path',
  match: 'path',
  permanent: 'status',
  prefix: 'path',
  proxy_pass: 'to',
  proxy_read_timeout: 'timeout',
  proxy_set_header: 'requestHeaders',
  return: 'redirect',
  replacepath: 'rewrite',
  replacepathregex: 'rewrite',
  server_name: 'host',
  service: 'to',
  shadow: 'mirror',
  strip_prefix: 'strip',
  stripprefix: 'strip',
  target: 'to',
  upstream: 'to',
};

/** Returns the schema errors of a configuration: unknown fields, and values of the wrong type. */
export function schemaErrors(value: unknown): readonly SettingsIssue[] {
  const findings = schemaFindings(value);
  return withoutOtherChoices(findings).flatMap((each) => errorsOf(each, value));
}

/** Returns the fields that must hold a string but do not. */
export function fieldsWithoutText(value: unknown): readonly FieldPath[] {
  return withoutOtherChoices(schemaFindings(value)).flatMap(({ finding }) =>
    finding.keyword === 'type' && finding.params.type === 'string'
      ? [pathOf(finding.instancePath, value)]
      : [],
  );
}

/**
 * For each union (`anyOf`), keeps only the schema errors of the branch whose type the value has.
 * If the value fits no branch, only the union's own error remains.
 */
function withoutOtherChoices(findings: readonly SchemaFinding[]): readonly SchemaFinding[] {
  let remaining = findings;
  for (const { finding: choice } of findings) {
    if (choice.keyword !== 'anyOf') continue;
    const start = `${choice.schemaPath}/anyOf/`;
    const inside = remaining.filter(({ finding }) => finding.schemaPath.startsWith(start));
    const choiceOf = ({ finding }: SchemaFinding): string =>
      finding.schemaPath.slice(start.length).split('/')[0] ?? '';
    const others = new Set(
      inside
        .filter(
          ({ finding }) =>
            ['type', 'const'].includes(finding.keyword) && finding.instancePath === choice.instancePath,
        )
        .map(choiceOf),
    );
    const chosen = inside.filter((each) => !others.has(choiceOf(each)));
    const dropped = new Set(inside.filter((each) => !chosen.includes(each)));
    remaining = remaining.filter(
      (each) => !dropped.has(each) && (chosen.length === 0 || each.finding !== choice),
    );
  }
  return remaining;
}

function errorsOf({ finding, schema }: SchemaFinding, value: unknown): readonly SettingsIssue[] {
  const path = pathOf(finding.instancePath, value);
  switch (finding.keyword) {
    // Each unknown field has its own finding.
    case 'additionalProperties':
      return unknownFields(path, finding.params.additionalProperties, schema);
    case 'boolean':
      return [];
    case 'required':
      return finding.params.requiredProperties.map((name) => ({ path, detail: `\`${name}\` is missing` }));
    case 'type':
      return [
        {
          path,
          detail: `must be ${kindOf(String(finding.params.type), schema)}${isList(path, value) ? ', not a list' : ''}`,
        },
      ];
    case 'anyOf':
    case 'pattern':
      return [{ path, detail: `must be ${String(schema['description'])}` }];
    default:
      return [{ path, detail: describeSchemaError(finding, schema) }];
  }
}

/** Describes the expected type for an error message. For an object, it names a few valid fields as examples. */
function kindOf(type: string, schema: Readonly<Record<string, unknown>>): string {
  if (type === 'object') {
    const [first, ...others] = fieldsOf(schema)
      .slice(0, 3)
      .map((name) => `\`${name}\``);
    if (first === undefined) return 'a mapping of names to entries';
    return `a mapping with fields such as ${[first, ...others].join(', ')}`;
  }
  const { description } = schema;
  return typeof description === 'string' ? description : (TYPES[type] ?? type);
}

function unknownFields(
  path: FieldPath,
  names: readonly string[],
  schema: Readonly<Record<string, unknown>>,
): readonly SettingsIssue[] {
  const known = fieldsOf(schema);
  return names.map((name) => {
    if (known.length === 0)
      return { path: [...path, name], detail: `must be ${String(schema['description'])}` };
    return { path: [...path, name], detail: `there is no such field${hintFor(name, known, path)}` };
  });
}

/** Returns a hint on where a field belongs, or which one was probably meant. */
function hintFor(name: string, validFields: readonly string[], path: FieldPath): string {
  const field = /^(\w+):/.exec(name)?.[1];
  if (field !== undefined && validFields.includes(field)) return `; write a space after \`${field}:\``;
  const group = groupOf(name);
  if (group === 'policies' && path[0] === 'routes')
    return ' here; it belongs in one of the `policies`, which the route selects with `use`';
  if (group !== undefined && group !== path[0]) return ` here; it belongs in \`${group}\``;
  const synonym = SYNONYMS[name.toLowerCase()];
  const nearest =
    synonym !== undefined && validFields.includes(synonym) ? synonym : nearestWord(name, validFields);
  return nearest === undefined
    ? `; valid fields are ${validFields.join(', ')}`
    : `; did you mean \`${nearest}\`?`;
}

function isList(path: FieldPath, value: unknown): boolean {
  let found = value;
  for (const step of path) found = (found as Readonly<Record<string, unknown>> | undefined)?.[step];
  return path.length > 0 && Array.isArray(found);
}

function fieldsOf(schema: Readonly<Record<string, unknown>>): readonly string[] {
  return Object.keys((schema['properties'] as object | undefined) ?? {});
}

/** Converts a JSON pointer to a `FieldPath`. Segments that index a list become numbers. */
function pathOf(pointer: string, value: unknown): FieldPath {
  let found = value;
  return pointerSegments(pointer).map((name) => {
    const isItem = Array.isArray(found);
    found = (found as Readonly<Record<string, unknown>> | undefined)?.[name];
    return isItem ? Number(name) : name;
  });
}
