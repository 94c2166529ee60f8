import type { DuckDBConnection } from '@duckdb/node-api';
import type { DocumentKey } from '../core/machine/features/collection/collection-types.ts';
import { present } from '../lib/base/assert.ts';
import {
  asStruct,
  type Conversion,
  conversionOf,
  convertJson,
  unusableNames,
  widthOf,
} from './column-type.ts';
import type { NamedFields } from './named-fields.ts';
import { quoteName, quoteText, schemaOf } from './statement.ts';
import type { StoredCollection } from './stored-collection.ts';

export interface Column {
  readonly name: string;
  readonly field: string;
  readonly conversion: Conversion;
}

/** Memory that DuckDB needs for each type within a table: for its vectors, and for each row. */
const TYPE_BYTES = 256 * 1_024;
const VALUE_BYTES = 16;
/** Maximum number of types within a table, whatever the memory limit. */
const WIDTH_MAX = 4_000;
/** If a larger share of the documents has changed, converting all is as fast. */
const CHANGED_SHARE_MAX = 0.5;

/**
 * Whether a table has only the named paths, or all. Each conversion parses all documents, so the second one takes all paths.
 * A refresh copies the table, so it narrows the table again, but only once. After a lack of memory, the table stays narrow.
 */
type Extent = 'narrow' | 'wide' | 'narrow again' | 'always wide' | 'always narrow';

/** The extent after a later statement has named a new path. */
const WIDENED: Readonly<Record<Extent, Extent>> = {
  narrow: 'wide',
  wide: 'wide',
  'narrow again': 'always wide',
  'always wide': 'always wide',
  'always narrow': 'always narrow',
};

/** The table of a collection. It has at least the paths that statements have named, and is updated when one needs it. */
export class CollectionTable {
  readonly stored: StoredCollection;
  readonly #db: DuckDBConnection;
  readonly #memoryBytesMax: number;
  readonly #table: string;
  /** Whether the value of each name that statements have used is needed whole. */
  readonly #used = new Map<string, boolean>();
  #isWhole = false;
  #extent: Extent = 'narrow';
  /** Undefined unless the table has all documents apart from `#changed`. */
  #definition: string | undefined;
  readonly #changed = new Set<DocumentKey>();

  constructor(db: DuckDBConnection, stored: StoredCollection, memoryBytesMax: number) {
    this.stored = stored;
    this.#db = db;
    this.#memoryBytesMax = memoryBytesMax;
    this.#table = quoteName(stored.name);
  }

  get widthMax(): number {
    return Math.min(WIDTH_MAX, this.#memoryBytesMax / (TYPE_BYTES + VALUE_BYTES * this.stored.blocks.count));
  }

  /** Whether the table may have had paths that no statement needs. */
  get wasWidened(): boolean {
    return this.#extent !== 'narrow';
  }

  /** Returns all columns, the key first. Its widest objects stay JSON until the table is narrow enough. */
  columns(): readonly Column[] {
    const { fields } = this.stored;
    // SQL ignores case, so fields whose names differ only in case all get a number. If one kept its plain name, a
    // statement that means another would silently read it.
    const usedNames = new Set(Array.from(fields.keys(), (field) => field.toLowerCase()));
    const numbered = new Map(
      [...unusableNames(fields)].sort().map((field) => [field, takeNumberedName(field, usedNames)]),
    );
    for (let widthMax = this.widthMax; ; widthMax /= 2) {
      const parts = Array.from(fields, ([field, values]) => [field, conversionOf(values, widthMax)] as const);
      if (widthOf(parts) - parts.length <= this.widthMax || widthMax < 1)
        return parts.map(([field, conversion]) => ({
          name: numbered.get(field) ?? field,
          field,
          conversion,
        }));
    }
  }

  markChanged(keys: Iterable<DocumentKey>): void {
    for (const key of keys) this.#changed.add(key);
    if (this.#changed.size <= CHANGED_SHARE_MAX * this.stored.blocks.count) return;
    this.#definition = undefined;
    this.#changed.clear();
  }

  /** Gives the table the current documents, and the paths that a statement names. Returns all columns. */
  async update(
    { names, isWhole, keys }: NamedFields,
    signal: AbortSignal | undefined,
  ): Promise<readonly Column[]> {
    this.stored.surveyKeys(keys);
    const all = this.columns();
    const before =
      this.#used.size > 0 || this.#definition !== undefined ? this.#namedColumns(all) : undefined;
    this.#isWhole ||= isWhole;
    for (const [name, whole] of names) this.#used.set(name, whole || this.#used.get(name) === true);
    const named = this.#namedColumns(all);
    if (before !== undefined && definitionOf(before) !== definitionOf(named))
      this.#extent = WIDENED[this.#extent];
    else if (this.#extent === 'wide' && (this.#changed.size > 0 || this.#definition === undefined))
      await this.#project(all, named);
    const columns = this.#extent === 'wide' || this.#extent === 'always wide' ? all : named;
    const definition = definitionOf(columns);
    const isUsable = definition === this.#definition;
    this.#definition = undefined;
    if (!isUsable) {
      await this.#create(definition);
      await this.#insert(columns, this.stored.blocks.lists(), signal);
    } else if (this.#changed.size > 0) await this.#patch(columns, signal);
    this.#definition = definition;
    this.#changed.clear();
    return all;
  }

  /** Frees the table's memory once no statement reads it. */
  async drop(): Promise<void> {
    this.#definition = undefined;
    this.#isWhole = false;
    this.#extent = 'always narrow';
    this.#used.clear();
    await this.#db.run(`DROP TABLE IF EXISTS ${this.#table}`);
  }

  #namedColumns(all: readonly Column[]): readonly Column[] {
    return all
      .filter(({ name }, at) => at === 0 || this.#isWhole || this.#used.has(name.toLowerCase()))
      .map((column) => ({ ...column, conversion: this.#narrow(column.name, column.conversion) }));
  }

  /** Removes the paths that no statement has named. */
  async #project(all: readonly Column[], named: readonly Column[]): Promise<void> {
    this.#extent = 'narrow again';
    if (this.#definition !== definitionOf(all) || this.#definition === definitionOf(named)) return;
    const values = named.map(
      ({ name, conversion }) => `${quoteName(name)}::${conversion.type} AS ${quoteName(name)}`,
    );
    await this.#db.run(
      `CREATE OR REPLACE TABLE ${this.#table} AS SELECT ${values.join()} FROM ${this.#table}`,
    );
    this.#definition = definitionOf(named);
  }

  #narrow(name: string, conversion: Conversion): Conversion {
    if (this.#isWhole || this.#used.get(name.toLowerCase()) === true) return conversion;
    const parts = conversion.parts?.filter(([field]) => this.#used.has(field.toLowerCase())) ?? [];
    return parts.length === 0
      ? conversion
      : asStruct(parts.map(([field, part]) => [field, this.#narrow(field, part)]));
  }

  async #create(definition: string): Promise<void> {
    await this.#db.run(`CREATE OR REPLACE TABLE ${this.#table} (${definition})`);
    const [schema, view] = schemaOf(this.stored.name)?.map(quoteName) ?? [];
    if (schema !== undefined)
      await this.#db.run(
        `CREATE SCHEMA IF NOT EXISTS ${schema}; CREATE OR REPLACE VIEW ${schema}.${view} AS FROM main.${this.#table}`,
      );
  }

  async #insert(
    columns: readonly Column[],
    lists: Iterable<string>,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const insert = `INSERT INTO ${this.#table} ${selectFromList(columns)}`;
    for (const list of lists) {
      signal?.throwIfAborted();
      await this.#db.run(insert, [list]);
    }
  }

  async #patch(columns: readonly Column[], signal: AbortSignal | undefined): Promise<void> {
    const key = present(columns[0], 'a table has its key');
    const table = this.#table;
    const name = quoteName(key.name);
    // A key that was inserted and deleted again may not fit the column's type. Skip it, since the conversion would turn
    // it into another key.
    const values = this.stored.survey.field(key.field);
    const fitting = [...this.#changed].filter((each) =>
      values.has(typeof each === 'string' ? 'text' : Number.isSafeInteger(each) ? 'number' : 'fraction'),
    );
    await this.#db.run(`DELETE FROM ${table} WHERE ${name} IN (${selectFromList([key])})`, [
      JSON.stringify(fitting.map((each) => ({ [key.field]: each }))),
    ]);
    await this.#insert(columns, this.stored.blocks.lists(this.#changed), signal);
    // The order of rows decides LIMIT and the rounding of sums. A copy also leaves the deleted rows and their statistics behind.
    await this.#db.run(`CREATE OR REPLACE TABLE ${table} AS FROM ${table} ORDER BY ${name}`);
  }
}

function definitionOf(columns: readonly Column[]): string {
  return columns.map(({ name, conversion }) => `${quoteName(name)} ${conversion.type}`).join();
}

/** Returns the query that converts the list of documents `$1`. */
function selectFromList(columns: readonly Column[]): string {
  // A numbered column has a field name that a STRUCT cannot hold, so such documents are parsed as a MAP.
  const isPlain = columns.every(({ name, field }) => name === field);
  const read = isPlain
    ? Object.fromEntries(columns.map(({ field, conversion }) => [field, conversion.read]))
    : 'MAP(VARCHAR, JSON)';
  const values = columns.map(({ field, conversion }) =>
    isPlain
      ? (conversion.convert ?? String)(`d.${quoteName(field)}`)
      : convertJson(`d[${field.split('\0').map(quoteText).join(' || chr(0) || ')}]`, conversion, 'f'),
  );
  return `SELECT ${values.join()} FROM (SELECT unnest(from_json(list, ${quoteText(JSON.stringify([read]))})) AS d FROM (SELECT $1::VARCHAR AS list))`;
}

/** Returns a field's name with the first free number, and adds it to `usedNames` in lower case. */
function takeNumberedName(field: string, usedNames: Set<string>): string {
  for (let number = 1; ; number++) {
    const name = `${field.replaceAll('\0', '')}#${number}`;
    if (usedNames.has(name.toLowerCase())) continue;
    usedNames.add(name.toLowerCase());
    return name;
  }
}
