import { parseAst } from 'rolldown/parseAst';

/** Retired words of identifiers as patterns, each with the terms to write instead. */
const RETIRED: Readonly<Record<string, string>> = {
  'places?': 'position, path, location, address',
  'answers?|(?:un)?answered|answering': 'response, result',
  asked: 'request, requested',
  'folders?': 'directory',
  'pieces?': 'chunk, segment',
  'facts?': 'what they are',
  'verdicts?': 'decision, result',
  figures: 'metrics',
  rights: 'permissions',
  life: 'expiry, lifetime',
  'deeds?': 'action',
  'story|stories': 'timeline',
  film: 'frames',
  told: 'notification, notified',
  said: 'message, output',
  lack: 'missing',
  'doubts?': 'ambiguity',
  'flaws?': 'corruption, defect',
  truth: 'expected',
  'wish|wishes': 'request',
  around: 'dependencies, context',
  'fieldsets?': 'plain object',
  patience: 'timeout',
  'took ms': 'durationMs',
  'is over$': 'isFinished',
  sick: 'unhealthy',
  'strangers?': 'external, unknown',
  'keepers?': 'supervisor',
};

/** Standard terms that contain a retired word. */
const STANDARD_TERMS = /\b(?:in place|in doubt|zoo keeper)\b/g;

/** Words with a proper meaning of their own, each with the types that it must not name. */
const RETIRED_FOR_TYPES: ReadonlyMap<string, RegExp> = new Map([
  ['work', /Context$/],
  ['visit', /Context$/],
  ['parts', /(?:Dependencies|Context)$/],
  ['leading', /^LeaderState$/],
  ['mark', /Checkpoint$/],
  ['marks', /^Coverage$/],
  ['act', /Action$/],
  ['fault', /(?:Issue|Error)$/],
  ['wire', /Socket$/],
  ['turn', /^AbortSignal$/],
]);

const PATTERNS = Object.entries(RETIRED).map(
  ([words, term]) => [new RegExp(`\\b(?:${words})\\b`), term] as const,
);

/** Nodes whose `id` declares a name. */
const DECLARATION =
  /^(?:VariableDeclarator|Function\w+|ClassDeclaration|TS(?:Interface|TypeAlias)Declaration)$/;

/** A declared name that is retired, and what to write instead. */
export interface RetiredName {
  readonly name: string;
  readonly line: number;
  readonly term: string;
}

interface SyntaxNode {
  readonly type: string;
  readonly start: number;
  readonly name?: string;
  readonly shorthand?: boolean;
  readonly typeAnnotation?: { readonly typeAnnotation: { readonly typeName?: SyntaxNode } };
}

/**
 * Returns the retired names among a file's variables, parameters, private members, functions and types. A property may be
 * stored, sent or released, so it is not checked, and neither is a variable that is destructured under its name.
 */
export function retiredNames(path: string, source: string): readonly RetiredName[] {
  if (!mayHaveRetiredName(source)) return [];
  return declaredNames(parseAst(source, { lang: path.endsWith('.tsx') ? 'tsx' : 'ts' })).flatMap((node) => {
    const { name = '', start, typeAnnotation } = node;
    const term = replacementOf(name, typeAnnotation?.typeAnnotation.typeName?.name);
    return term === undefined ? [] : [{ name, line: source.slice(0, start).split('\n').length, term }];
  });
}

/** A quick test that spares most files the parser. */
function mayHaveRetiredName(source: string): boolean {
  const code = source.replaceAll(/^ *(?:\/\/|\/?\*).*/gm, '');
  const names = code.matchAll(/([A-Za-z_]\w*)(?:\??: (\w+))?/g);
  return [...names].some(([, name = '', type]) => replacementOf(name, type) !== undefined);
}

/** The terms to write for each name that was looked up. Most names occur in many files. */
const replacements = new Map<string, string | undefined>();

function replacementOf(name: string, type = ''): string | undefined {
  if (RETIRED_FOR_TYPES.get(name)?.test(type) === true) return 'the word of its type';
  if (!replacements.has(name)) {
    const spaced = name.replaceAll(/(?<=[a-z\d])(?=[A-Z])|_/g, ' ').toLowerCase();
    const words = spaced.replaceAll(STANDARD_TERMS, '');
    replacements.set(name, PATTERNS.find(([pattern]) => pattern.test(words))?.[1]);
  }
  return replacements.get(name);
}

function declaredNames(program: unknown): readonly SyntaxNode[] {
  const names: SyntaxNode[] = [];
  const visit = (value: unknown, isDeclared: boolean): void => {
    if (Array.isArray(value)) return value.forEach((item) => visit(item, isDeclared));
    if (typeof value !== 'object' || value === null) return;
    const node = value as SyntaxNode;
    if (isDeclared && /^(?:Private)?Identifier$/.test(node.type)) names.push(node);
    for (const [key, child] of Object.entries(node)) visit(child, declares(node, key, child, isDeclared));
  };
  visit(program, false);
  return names;
}

/** Whether a child of a node is a declared name, or a pattern of such names. */
function declares(node: SyntaxNode, key: string, child: unknown, isPattern: boolean): boolean {
  if (key === 'id') return DECLARATION.test(node.type);
  if (key === 'key') return (child as SyntaxNode).type === 'PrivateIdentifier';
  if (key === 'params' || key === 'param') return true;
  return isPattern && node.shorthand !== true && /^(?:properties|value|elements|argument|left)$/.test(key);
}
