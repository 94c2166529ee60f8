import { type ESTree, parseSync } from 'rolldown/utils';

/** Replaces a range of a source. An empty range inserts the text. */
export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

export interface GeneratedMutant {
  /** `FILE:LINE:COLUMN:OPERATOR`. */
  readonly name: string;
  readonly file: string;
  /** The old and the new code, on one line. */
  readonly change: string;
  readonly edit: Edit;
  /**
   * Where the effect can show, if the code runs only once, as its module loads: in the functions of this file, or
   * anywhere. Undefined for code in a function or a class.
   */
  readonly scope: 'file' | 'anywhere' | undefined;
  /** Edits of the correct source that report to `Probes` whenever the mutant would have computed something else. */
  readonly probe: (id: number) => readonly Edit[];
}

type Node = ESTree.Node;
type Mutation = Pick<GeneratedMutant, 'edit' | 'probe'> & {
  readonly operator: string;
  readonly shown?: string;
};

const MOVED_BOUNDARY: Readonly<Record<string, string>> = { '<': '<=', '<=': '<', '>': '>=', '>=': '>' };
const NEGATED_EQUALITY: Readonly<Record<string, string>> = { '===': '!==', '!==': '===' };
const CODE_LENGTH_MAX = 100;

/** Returns every mutant of a source file, outer ones first. Types, assertions and `checkInvariants()` get none. */
export function generateMutants(file: string, source: string): readonly GeneratedMutant[] {
  const { program, errors } = parseSync(file, source, { preserveParens: true });
  if (errors.length > 0) throw new Error(`${file}: ${errors[0]?.message}`);
  const mutants: GeneratedMutant[] = [];
  const visit = (node: Node, parent: Node, outer: GeneratedMutant['scope']): void => {
    if (isSkipped(node)) return;
    const scope = scopeOf(node, outer);
    const code = source.slice(node.start, node.end);
    for (const { operator, edit, probe, shown } of mutationsOf(node, parent, source)) {
      const lines = source.slice(0, edit.start).split('\n');
      const name = `${file}:${lines.length}:${lines.at(-1)!.length + 1}:${operator}`;
      const count = mutants.filter((other) => other.name.startsWith(name)).length;
      const change = `${shortened(code)} → ${shown ?? edit.text}`;
      mutants.push({ name: count === 0 ? name : `${name}-${count + 1}`, file, change, edit, scope, probe });
    }
    for (const child of childrenOf(node)) visit(child, node, scope);
  };
  visit(program, program, 'file');
  return mutants;
}

/** Applies edits that do not overlap. Insertions at one position keep their order. */
export function applyEdits(source: string, edits: readonly Edit[]): string {
  let at = 0;
  let edited = '';
  for (const { start, end, text } of edits.toSorted(
    (one, other) => one.start - other.start || one.end - other.end,
  )) {
    edited += source.slice(at, start) + text;
    at = end;
  }
  return edited + source.slice(at);
}

/** Returns a source with the probes of its mutants, which are numbered from `firstId`. */
export function withProbes(source: string, mutants: readonly GeneratedMutant[], firstId: number): string {
  // The first edit of a probe opens a call, and the last closes it. Inner calls must be closed first.
  const probes = mutants.map(({ probe }, at) => probe(firstId + at));
  const closing = probes.map((edits) => edits.at(-1)!).reverse();
  return applyEdits(source, [...closing, ...probes.flatMap((edits) => edits.slice(0, -1))]);
}

function mutationsOf(node: Node, parent: Node, source: string): readonly Mutation[] {
  const isTest = 'test' in parent && parent.test === node && parent.type !== 'SwitchCase';
  return [...conditionMutations(node, parent, source, { isTest }), ...ownMutations(node, source, { isTest })];
}

function conditionMutations(
  node: Node,
  parent: Node,
  source: string,
  { isTest }: { isTest: boolean },
): Mutation[] {
  const code = source.slice(node.start, node.end);
  // A dropped condition is still evaluated, so that only its value differs.
  const drop = (value: boolean): Mutation => ({
    operator: `drop-${value}`,
    edit: replacing(node, `(${code}, ${value})`),
    shown: String(value),
    probe: (id) => wrapping(node, `mutantProbes.unless(${id}, ${value}, `),
  });
  if (parent.type === 'LogicalExpression' && parent.operator !== '??') {
    const isChain = node.type === 'LogicalExpression' && node.operator === parent.operator;
    return isChain ? [] : [drop(parent.operator === '&&')];
  }
  if (!isTest || node.type === 'Literal') return [];
  const negate = {
    operator: 'negate',
    edit: replacing(node, `!(${code})`),
    shown: '!(…)',
    probe: reaching(node),
  };
  const isBranch = parent.type === 'IfStatement' || parent.type === 'ConditionalExpression';
  return isBranch ? [negate, drop(true), drop(false)] : [negate];
}

function ownMutations(node: Node, source: string, { isTest }: { isTest: boolean }): Mutation[] {
  if (node.type === 'ExpressionStatement')
    return [
      { operator: 'delete', edit: replacing(node, ';'), shown: 'deleted', probe: reaching(node.expression) },
    ];
  if (node.type === 'Literal' && (typeof node.value === 'number' || typeof node.value === 'boolean')) {
    const swapped = typeof node.value === 'boolean' ? !node.value : node.value === 1 ? 0 : node.value + 1;
    return [{ operator: 'constant', edit: replacing(node, String(swapped)), probe: reaching(node) }];
  }
  if (node.type !== 'BinaryExpression') return [];
  const start = source.indexOf(node.operator, node.left.end);
  const sign = { start, end: start + node.operator.length };
  const negated = NEGATED_EQUALITY[node.operator];
  if (negated !== undefined && !isTest)
    return [{ operator: 'negate', edit: replacing(sign, negated), probe: reaching(node) }];
  const moved = MOVED_BOUNDARY[node.operator];
  if (moved === undefined) return [];
  const probe = (id: number): readonly Edit[] =>
    wrapping(node, `mutantProbes['${node.operator}'](${id}, `).toSpliced(1, 0, replacing(sign, ','));
  return [{ operator: 'boundary', edit: replacing(sign, moved), probe }];
}

function replacing({ start, end }: ESTree.Span, text: string): Edit {
  return { start, end, text };
}

function wrapping({ start, end }: ESTree.Span, opening: string): readonly Edit[] {
  return [
    { start, end: start, text: opening },
    { start: end, end, text: ')' },
  ];
}

function reaching(node: Node): Mutation['probe'] {
  return (id) => wrapping(node, `(mutantProbes.reach(${id}), `);
}

function scopeOf({ type }: Node, outer: GeneratedMutant['scope']): GeneratedMutant['scope'] {
  if (/Function|Class/.test(type)) return undefined;
  return type === 'ExportNamedDeclaration' ? 'anywhere' : outer;
}

function isSkipped(node: Node): boolean {
  if (node.type === 'MethodDefinition') return 'name' in node.key && node.key.name === 'checkInvariants';
  if (node.type !== 'ExpressionStatement') return node.type === 'TSLiteralType';
  if (node.expression.type !== 'CallExpression') return false;
  const { callee } = node.expression;
  return callee.type === 'Super' || (callee.type === 'Identifier' && callee.name === 'assert');
}

function childrenOf(node: Node): readonly Node[] {
  const names = Object.keys(node).filter((name) => name !== 'key' && name !== 'parent');
  const values = names.flatMap((name): unknown => Reflect.get(node, name));
  return values.filter(
    (value): value is Node => typeof value === 'object' && value !== null && 'type' in value,
  );
}

function shortened(code: string): string {
  const line = code.replaceAll(/\s+/g, ' ');
  return line.length > CODE_LENGTH_MAX ? `${line.slice(0, CODE_LENGTH_MAX)}…` : line;
}
