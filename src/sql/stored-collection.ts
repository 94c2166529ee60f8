import { applyDefaults } from '../client/collection/shape/apply-defaults.ts';
import type { DocumentKey, Shape } from '../core/machine/features/collection/collection-types.ts';
import type { JsonObject } from '../core/machine/features/collection/document-json.ts';
import { StoreError } from '../lib/base/errors.ts';
import { DocumentBlocks, type Writes } from './document-blocks.ts';
import { NamedKeys } from './named-keys.ts';
import { ValueSurvey, type Visit } from './value-survey.ts';

/** Maximum number of different top-level fields in a collection. */
const COLUMNS_MAX = 2_000;

/** The documents of a collection as text, and the survey of their values. No statement can read it directly. */
export class StoredCollection {
  readonly name: string;
  readonly keyField: string;
  readonly blocks: DocumentBlocks;
  survey: ValueSurvey;
  #shape: Shape = [];
  readonly #defaults: readonly Shape[];
  readonly #named = new NamedKeys();
  readonly #unplaced = new Set<ValueSurvey>();

  /** @param defaults - the published defaults, which each document gets as it is added */
  constructor(name: string, keyField: string, defaults: readonly Shape[] = []) {
    this.#defaults = defaults;
    this.name = name;
    this.keyField = keyField;
    this.blocks = new DocumentBlocks(keyField);
    this.survey = new ValueSurvey(name);
  }

  /** The surveys of the top-level fields, the key first. */
  get fields(): ReadonlyMap<string, ValueSurvey> {
    return new Map([[this.keyField, this.survey.field(this.keyField)], ...this.survey.fields]);
  }

  /** Adds the next page, and returns the number of its documents. */
  addPage(json: string): number {
    const documents = parse(json) as JsonObject[];
    for (const document of documents) {
      applyDefaults(document, this.#defaults);
      this.#count(document, 1, { isLast: true });
    }
    this.blocks.append(documents);
    return documents.length;
  }

  /** Applies writes and the published shape. Returns a function that undoes both. */
  update(texts: ReadonlyMap<DocumentKey, string | undefined>, shape: Shape): () => void {
    const before = this.#shape;
    const writes = new Map<DocumentKey, JsonObject | undefined>();
    for (const [key, text] of texts) writes.set(key, text === undefined ? text : (parse(text) as JsonObject));
    for (const document of writes.values()) applyDefaults(document, this.#defaults);
    const undo = this.#write(writes, shape);
    return () => void this.#write(undo, before);
  }

  /** Includes these keys of wide objects in the survey. */
  surveyKeys(names: ReadonlySet<string>): void {
    const skipped = [...names].filter((name) => this.#named.add(name));
    if (skipped.length > 0 && this.survey.isPartial()) this.#surveyAgain();
  }

  /** @throws StoreError VALUE_TOO_LARGE */
  checkColumns(): void {
    if (this.survey.fields.size <= COLUMNS_MAX) return;
    const message = `the documents of ${JSON.stringify(this.name)} have more than ${COLUMNS_MAX} different fields`;
    throw new StoreError('VALUE_TOO_LARGE', message, {
      advice: 'Keep fields whose names are data in a nested object.',
    });
  }

  #write(writes: Writes, shape: Shape): Writes {
    this.survey.settle();
    const undo = this.blocks.write(writes);
    for (const document of undo.values()) if (document !== undefined) this.#count(document, -1);
    for (const document of writes.values()) if (document !== undefined) this.#count(document, 1);
    for (const document of this.blocks.documents()) {
      if (this.#unplaced.size === 0) break;
      this.#count(document, 0);
    }
    this.survey.settle();
    this.#shape = shape;
    if (this.survey.isOutdated()) this.#surveyAgain();
    else this.survey.declare(shape);
    return undo;
  }

  #surveyAgain(): void {
    this.survey = new ValueSurvey(this.name);
    for (const document of this.blocks.documents()) this.#count(document, 1, { isLast: true });
    this.survey.declare(this.#shape);
  }

  #count(document: JsonObject, weight: Visit['weight'], { isLast = false } = {}): void {
    const key = this.blocks.keyOf(document);
    this.survey.countDocument(document, {
      key,
      weight,
      isLast,
      named: this.#named,
      unplaced: this.#unplaced,
      placed: 0,
    });
  }
}

function parse(json: string): unknown {
  return JSON.parse(withoutLoneSurrogates(json));
}

/** DuckDB refuses a whole list for half an emoji, as `text.slice(0, 100)` may leave it. */
function withoutLoneSurrogates(json: string): string {
  if (!/\\u[dD]/.test(json)) return json;
  const escapes = /\\(?:ud[89ab]..\\ud[c-f]..|(ud[89a-f]..)|.)/gi;
  return json.replace(escapes, (escape, lone: string | undefined) =>
    lone === undefined ? escape : '\ufffd',
  );
}
