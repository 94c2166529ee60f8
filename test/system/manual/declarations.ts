/** Reads declarations and doc comments from formatted source text, since TypeScript 7 has no stable compiler API. */

import { present } from '../../../src/lib/base/assert.ts';
import { filesIn, readPage } from './pages.ts';

export interface Declaration {
  readonly kind: string;
  readonly name: string;
  /** The doc comment as written, or an empty string. */
  readonly comment: string;
  readonly text: string;
}

export interface Property {
  readonly name: string;
  readonly type: string;
  readonly isOptional: boolean;
  readonly description: string;
}

const COMMENT = String.raw`/\*\*(?:(?!\*/)[^])*\*/\n`;
/** The compiler indents neither the comment of a union's member, nor a first member that follows one. */
const UNION_COMMENT = String.raw`(?<== \n)${COMMENT}.*\n|${COMMENT}(?= )`;
const DECLARATION = new RegExp(
  String.raw`^(${COMMENT})?((?:export )?(?:declare )?(?:abstract )?(class|interface|type|const|function) (\w+).*\n(?:[ }\])>].*\n|\n(?= )|${UNION_COMMENT})*)`,
  'gm',
);
const PROPERTY = new RegExp(String.raw`^(?:  (${COMMENT}))?  readonly (\w+)(\?)?:\s([^;]+);`, 'gm');

/** Text of each source file of the product, by path. */
export const SOURCES: ReadonlyMap<string, string> = new Map(
  filesIn(['src', 'cli', 'cluster'], /\.ts$/).map((path) => [path, readPage(path)]),
);

/** Returns the top-level declarations of a file. Each overload of a function is a separate declaration. */
export function declarationsIn(source: string): readonly Declaration[] {
  return Array.from(source.matchAll(DECLARATION), ([, comment = '', text = '', kind = '', name = '']) => ({
    kind,
    name,
    comment,
    text,
  }));
}

/** Finds an exported declaration by name, in the first source file whose path matches. */
export function findDeclaration(
  name: string,
  paths: RegExp = /^src\//,
): Declaration & { readonly path: string } {
  const pattern = new RegExp(String.raw`^export \w+ ${name}\b`, 'm');
  const found = [...SOURCES].find(([path, text]) => paths.test(path) && pattern.test(text));
  const [path, source] = present(found, `a source file exports ${name}`);
  const declaration = declarationsIn(source).find((each) => each.name === name);
  return { ...present(declaration, `${path} declares ${name}`), path };
}

/** Returns the properties that an interface declares itself. */
export function propertiesOf({ text }: Declaration): readonly Property[] {
  return Array.from(text.matchAll(PROPERTY), ([, comment = '', name = '', optional, type = '']) => ({
    name,
    type,
    isOptional: optional !== undefined,
    description: commentText(comment),
  }));
}

/** Returns the names of the interfaces that an interface extends, or of the one that an `Omit` alias narrows. */
export function basesOf({ text }: Declaration): readonly string[] {
  const match = /^[^{]*\sextends\s+([^{]+)\{/.exec(text) ?? /^[^{]*= Omit<\s*(\w+)/.exec(text);
  return match?.[1]?.replaceAll('Partial<', '').match(/\w+/g) ?? [];
}

/** Returns the text of a doc comment on one line. */
export function commentText(comment: string): string {
  return comment
    .replaceAll(/^\/\*\*|\*\/\s*$/g, '')
    .replaceAll(/(?:[ ]*\n[ ]*\*?)+[ ]*/g, ' ')
    .trim();
}
