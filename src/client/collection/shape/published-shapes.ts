import type { Shape } from '../../../core/machine/features/collection/collection-types.ts';
import { fieldsOf } from '../../../core/machine/features/collection/document-json.ts';
import { fromTaggedValue } from '../../../lib/codec/typed-json.ts';
import { type PlainObject, toJson } from '../plain-objects.ts';
import { applyDefaults, hasDefaults } from './apply-defaults.ts';
import { checkRules, checkShape, isSameJson, type ShapeIssue } from './check-shape.ts';
import { type CounterBounds, readWidestBounds } from './counter-rules.ts';
import { type Absence, mayBeMissing } from './may-be-missing.ts';
import {
  accepts,
  ANY,
  fieldShape,
  hasPart,
  isAny,
  itemShape,
  itemsOf,
  kindOf,
  shapeAt,
} from './shape-variants.ts';

/** In a computed path, this stands for every item of a list or a set, and for the entries of a map. */
export const EACH_ITEM = '*';
/** The computed path that stands for those which cannot be published: too many, or with a dot in a name. */
export const ANY_PATH = '**';

export const STALE: ShapeIssue = {
  isError: true,
  path: '',
  message: 'the collection has derived fields, which a write without its definition would leave stale',
  rule: 'definition',
};

/** What tools may assume about a collection, from its published shapes and, where those leave a doubt, its documents. */
export class PublishedShapes {
  /** Whether no definition has published a shape. */
  readonly isEmpty: boolean;
  /** What any of the shapes allows, which permits a write; `any` if there is none. */
  readonly united: Shape;
  /** Whether the newest definition derives fields, which a write without that definition would leave stale. */
  readonly derivesFields: boolean;
  /** The defaults of each shape, the newest first; empty if none has a constant. See `applyDefaults`. */
  readonly defaults: readonly Shape[];
  /** The paths at which a deployment's reads add a value that `defaults` do not describe. */
  readonly computed: readonly string[];
  /** The newest shape that records bounds and transformations. */
  readonly #ruled: Shape;
  readonly #newest: Shape;
  #newestWithValues: Shape | undefined;
  readonly #scan: () => AsyncIterable<unknown>;

  /** @param shapes - the newest first. One with `derivesAnyField` allows any document. */
  constructor(shapes: readonly Shape[], scan: () => AsyncIterable<unknown>) {
    const binding = shapes.map((shape) =>
      shape.some(({ derivesAnyField }) => derivesAnyField) ? ANY : shape,
    );
    this.isEmpty = shapes.length === 0;
    this.united = this.isEmpty ? ANY : binding.flat();
    this.#newest = binding[0] ?? ANY;
    this.#ruled = shapes.find(([first]) => first?.recordsRules) ?? ANY;
    this.derivesFields = (shapes[0] ?? ANY).some(
      ({ derived, derivesAnyField }) => derived ?? derivesAnyField,
    );
    const defaults = [...new Set(shapes.map(([first]) => JSON.stringify(first?.defaults ?? [])))].map(
      (text) => JSON.parse(text) as Shape,
    );
    this.defaults = defaults.some(hasDefaults) ? defaults.filter(({ length }) => length > 0) : [];
    this.computed = this.#newest[0]?.computed ?? [];
    this.#scan = scan;
  }

  /** Adds the defaults of missing fields to a stored document, in place. The newest shape that knows a field decides. */
  applyDefaults(json: unknown): void {
    applyDefaults(json, this.defaults);
  }

  /** Returns a copy of a stored document, as a read returns it. */
  withDefaults(stored: PlainObject): PlainObject {
    const json = toJson(stored);
    this.applyDefaults(json);
    return fromTaggedValue(json) as PlainObject;
  }

  /** Returns a stored document as each deployment reads it. */
  readingsOf(json: unknown): readonly unknown[] {
    return this.defaults.map((own) => {
      const copy = structuredClone(json);
      applyDefaults(copy, [own, ...this.defaults]);
      return copy;
    });
  }

  /**
   * Returns the reasons for which the application's definition would not store what a write changes.
   *
   * @param stored - the document that the write replaces, as typed JSON; undefined if there is none
   * @param kinds - the shape that decides on kinds, enum values and fields
   */
  checkWrite(json: unknown, stored: unknown, kinds: Shape = this.united): readonly ShapeIssue[] {
    const check = (before: unknown): readonly ShapeIssue[] => [
      ...(this.derivesFields && !isSameJson(json, before) ? [STALE] : []),
      ...checkShape(kinds, json, before),
      ...checkRules(this.#ruled, json, before),
    ];
    const issues = check(stored);
    if (issues.length === 0 || stored === undefined || this.defaults.length === 0) return issues;
    // A default that the write only stores is no change.
    const read = structuredClone(stored);
    this.applyDefaults(read);
    const remaining = new Set(check(read).map(({ message }) => message));
    return issues.filter(({ message }) => remaining.has(message));
  }

  /** Whether the newest shape that records them has any bound or transformation. */
  get hasRules(): boolean {
    return hasPart(this.#ruled, ({ bounds, isTransformed }) => isTransformed ?? bounds !== undefined);
  }

  /** Returns the bounds that an increment must keep. */
  boundsAt(path: string): CounterBounds {
    return {
      ...readWidestBounds(this.#ruled, path),
      isInteger: readWidestBounds(this.united, path).isInteger,
    };
  }

  /** Says whether a document may lack a field, by the newest shape. */
  mayBeMissing(path: string): Absence {
    return mayBeMissing(this.#newest, this.#newest[0]?.defaults ?? [], path, 'unpublished');
  }

  /** Returns the newest shape, with what stored values need of the older ones; with a path, only that field is exact. */
  async inUse(path?: string): Promise<Shape> {
    const part = (shape: Shape): Shape => (path === undefined ? shape : shapeAt(shape, path));
    const isSettled = (shape: Shape): boolean => covers(part(shape), part(this.united));
    let used = this.#newest;
    for await (const document of isSettled(used) ? [] : this.#scan()) {
      const before = used;
      used = widened(used, toJson(document), this.united);
      if (used !== before && isSettled(used)) break;
    }
    return used;
  }

  /**
   * Returns a shape that also has the enum values that any published shape allows.
   *
   * @param options - `keepsKinds`: whether to leave out the values of kinds that the shape lacks
   */
  withEnumValues(shape: Shape, { keepsKinds }: { readonly keepsKinds: boolean }): Shape {
    const widen = (base: Shape, others: Shape): Shape => {
      if (base.length === 0 || isAny(base)) return base;
      const isEnum = (kind: string): boolean =>
        base.some((each) => each.kind === kind && each.values !== undefined);
      const added = others.filter(
        ({ kind, values }) => isEnum(kind) || (!keepsKinds && values !== undefined),
      );
      const variants = base.map(({ fields, items, ...variant }) => {
        const inner = Object.entries(fields ?? {}).map(([name, each]) => [
          name,
          widen(each, fieldShape(others, name)),
        ]);
        const otherItems = others.flatMap((each) => each.items ?? []);
        return {
          ...variant,
          ...(fields && { fields: Object.fromEntries(inner) }),
          ...(items && { items: widen(items, otherItems) }),
        };
      });
      return [...variants, ...added];
    };
    return widen(shape, this.united);
  }

  /** Returns a warning for each enum value of a document that only older shapes allow. */
  olderEnumValues(json: unknown): readonly ShapeIssue[] {
    if (this.united.length === this.#newest.length) return [];
    const errorsOf = (shape: Shape) => checkShape(shape, json, undefined).filter(({ isError }) => isError);
    const errors = errorsOf(this.#newest);
    if (errors.length === 0) return [];
    this.#newestWithValues ??= this.withEnumValues(this.#newest, { keepsKinds: false });
    const remaining = new Set(errorsOf(this.#newestWithValues).map(({ path }) => path));
    return errors
      .filter(({ path }) => !remaining.has(path))
      .map(({ path, message }) => ({ isError: false, path, message: `by the newest schema, ${message}` }));
  }
}

/** Returns the shape with the variants of `older` that a stored value and its parts need; the same object if there are none. */
function widened(shape: Shape, json: unknown, older: Shape): Shape {
  if (isAny(shape)) return shape;
  if (!accepts(shape, json)) {
    const added = older.filter((variant) => accepts([variant], json));
    return added.length === 0
      ? shape
      : [...(shape.length === 0 ? [{ kind: 'absent' } as const] : shape), ...added];
  }
  const kind = kindOf(json);
  if (kind === 'list' || kind === 'set') {
    const before = itemShape(shape);
    const items = itemsOf(json).reduce<Shape>((each, item) => widened(each, item, itemShape(older)), before);
    return items === before
      ? shape
      : shape.map((variant) => (variant.kind === kind ? { kind, items } : variant));
  }
  return Object.entries(fieldsOf(json) ?? {}).reduce((result, [name, value]) => {
    const before = fieldShape(result, name);
    const field = widened(before, value, fieldShape(older, name));
    if (field === before) return result;
    // `fieldShape` unites the objects, so one of them is enough.
    const at = result.findIndex((variant) => variant.kind === kind);
    return result.with(at, { ...result[at], kind, fields: { ...result[at]?.fields, [name]: field } });
  }, shape);
}

/** Whether a shape allows every stored value that another allows. */
function covers(shape: Shape, other: Shape): boolean {
  if (isAny(shape)) return true;
  return other.every(({ kind, values, fields = {}, items = [] }) => {
    if (kind === 'absent') return true;
    if (values !== undefined) return values.every((text) => accepts(shape, JSON.parse(text)));
    const same = shape.filter((variant) => variant.kind === kind && variant.values === undefined);
    const sameItems = same.flatMap((variant) => variant.items ?? []);
    return (
      same.length > 0 &&
      covers(sameItems, items) &&
      Object.entries(fields).every(([name, field]) => covers(fieldShape(same, name), field))
    );
  });
}
