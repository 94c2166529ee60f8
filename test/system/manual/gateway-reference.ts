import { assert, present } from '../../../src/lib/base/assert.ts';
import { basesOf, commentText, type Declaration, findDeclaration, propertiesOf } from './declarations.ts';
import { code, linkTo, paragraphs, table } from './markdown.ts';

/** An interface of the configuration, and the paths at which it occurs in the document. */
interface Section {
  readonly declaration: Declaration;
  readonly paths: string[];
}

/** Renders the type that `defineGateway` accepts, and every interface that it uses. */
export function gatewayReference(): string {
  const root = /\(\w+: (\w+)\)/.exec(findDeclaration('defineGateway').text)?.[1];
  const sections = new Map<string, Section>();
  collect(sections, present(root, 'defineGateway has a parameter'), '');
  return paragraphs([...sections.values()].flatMap(sectionText));
}

function collect(sections: Map<string, Section>, name: string, path: string): void {
  const declaration = findType(name);
  if (declaration.kind !== 'interface') return;
  const section = sections.get(name) ?? { declaration, paths: [] };
  sections.set(name, section);
  section.paths.push(path);
  for (const base of basesOf(declaration)) collect(sections, base, path);
  for (const { name: field, type } of propertiesOf(declaration)) {
    const suffix = type.endsWith('[]') ? '[]' : type.includes('Record<') ? '.NAME' : '';
    const [inner] = /\b(?!Readonly|Record)[A-Z]\w+/.exec(type) ?? [];
    if (inner !== undefined) collect(sections, inner, `${path === '' ? '' : `${path}.`}${field}${suffix}`);
  }
}

function sectionText({ declaration, paths }: Section): readonly string[] {
  const rows = propertiesOf(declaration).map(({ name, type, isOptional, description }) => {
    assert(description !== '', `${declaration.name}.${name} has a doc comment`);
    return [code(name), typeText(type) + (isOptional ? '' : ', required'), description];
  });
  const location = paths.map((path) => code(path) || 'the top level').join(', ');
  const bases = basesOf(declaration).map((base) => ` It also has the fields of ${linkTo(base)}.`);
  return [
    `## ${declaration.name}`,
    `Location: ${location}. ${commentText(declaration.comment)}`.trim() + bases.join(''),
    table(['Field', 'Type', 'Description and default'], rows),
  ];
}

/** Describes a TypeScript type in YAML's terms. */
function typeText(type: string): string {
  return type
    .replaceAll(/Readonly<Record<string, (\w+)>>/g, 'map of $1')
    .replaceAll(/readonly (\w+)\[\]/g, 'list of $1')
    .replaceAll(/\b[A-Z]\w+/g, (name) => {
      const { kind, text } = findType(name);
      return kind === 'interface'
        ? linkTo(name)
        : (text.match(/'[\w-]+'(?=;|\s+(?:\||\/\*))/g) ?? [name]).join(' | ');
    })
    .replaceAll("'", '`')
    .replaceAll(/\s+\| /g, ' or ');
}

function findType(name: string): Declaration {
  return findDeclaration(name, /^src\/(routing|http)\//);
}
