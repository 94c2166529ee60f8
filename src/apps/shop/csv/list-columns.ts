import { CURRENCY_HINT, isCurrency, namesCurrency } from './currency.ts';
import { quote, unreadableList } from './list-error.ts';

export type Column = 'sku' | 'name' | 'description' | 'price' | 'stock' | 'active' | 'exported';

/** Heading of the column in which `export` records each row's original state. `import` needs it to detect edits. */
export const EXPORTED_HEADING = 'exported (do not edit)';

/** Column names in English and German, in lower case and without spaces or punctuation. */
const NAMES: Readonly<Record<Column, readonly string[]>> = {
  sku: [
    'sku articlenumber articleno itemnumber itemno productnumber productno partnumber',
    'artikelnummer artikelnr artnr produktnummer produktnr',
  ],
  name: [
    'name title productname articlename itemname',
    'titel bezeichnung artikelname artikelbezeichnung produktname produktbezeichnung',
  ],
  description: ['description productdescription', 'beschreibung artikelbeschreibung produktbeschreibung'],
  price: ['price unitprice', 'preis verkaufspreis einzelpreis stückpreis'],
  stock: ['stock instock quantity qty', 'bestand lagerbestand menge anzahl'],
  active: ['active isactive', 'aktiv'],
  exported: ['exporteddonotedit'],
};
const COLUMNS = Object.keys(NAMES) as readonly Column[];
/** Matches the last word of a heading, which may be a currency or a unit: `Preis (EUR)`, `Price in €`, `Bestand (Stk.)`. */
const LAST_WORD = /[\s([_-]+(?:in\s+)?([^\s()[\]_-]+)[)\]]?$/u;

/** Units that are accepted in the heading of the stock column, as in `Stock (pcs)`. */
const STOCK_UNITS = 'pcs pc pieces units unit ea each stk stück st'.split(' ');
/** Matches a remark in brackets at the end of a heading. */
const REMARK = /\s*[([][^()[\]]*[)\]]$/;

/** The positions of the columns in a product CSV file. */
export interface ListColumns {
  /** Index of each column within a row. */
  readonly at: ReadonlyMap<Column, number>;
  /** Headings of the columns that are not product fields. */
  readonly others: readonly string[];
  /** Number of cells in the header. */
  readonly width: number;
}

interface Heading {
  readonly column: Column;
  /** The currency in the heading of a price column, as in `Price (EUR)`. */
  readonly currency?: string;
}

/** Parses a heading; returns undefined if it names no product column. */
function readHeading(heading: string): Heading | undefined {
  const text = heading.normalize('NFC').trim().toLowerCase();
  const column = columnNamed(text);
  if (column !== undefined) return { column };
  const [end = '', word = ''] = LAST_WORD.exec(text) ?? [];
  const before = columnNamed(text.slice(0, -end.length));
  if (before === 'price' && isCurrency(word)) return { column: before, currency: word };
  return before === 'stock' && STOCK_UNITS.includes(word.replace('.', '')) ? { column: before } : undefined;
}

function columnNamed(text: string): Column | undefined {
  const name = text.replaceAll(/[^\p{L}\p{N}]/gu, '');
  return COLUMNS.find((column) => NAMES[column].some((names) => names.split(' ').includes(name)));
}

/** Returns the number of distinct product column headings in a row. */
export function countColumns(cells: readonly string[]): number {
  const columns = cells.map((cell) => readHeading(cell)?.column);
  return new Set(columns.filter((column) => column !== undefined)).size;
}

/**
 * Parses the header. Among several price columns, picks the one in the shop's currency. Throws CommandFailure LIST_INVALID
 * if there is no SKU column, no price is in the shop's currency, a column occurs twice, or a heading is ambiguous.
 */
export function readHeader(line: number, cells: readonly string[], shopCurrency: string): ListColumns {
  const at = new Map<Column, number>();
  const others: string[] = [];
  const foreign: string[] = [];
  for (const [index, heading] of cells.entries()) {
    const { column, currency } = readHeading(heading) ?? {};
    const before = column === undefined ? undefined : at.get(column);
    if (column === undefined) {
      if (heading.trim() !== '') others.push(heading);
    } else if (currency !== undefined && !namesCurrency(shopCurrency, currency)) {
      foreign.push(heading);
    } else if (before === undefined) {
      at.set(column, index);
    } else {
      const both = `${quote(cells[before] ?? '')} and ${quote(heading)}`;
      throw unreadableList(
        `line ${line} names the column ${column} twice: ${both}`,
        'Rename or remove one of them.',
      );
    }
  }
  if (!at.has('sku')) {
    throw unreadableList(
      `line ${line} names no column for the article number, so products cannot be told apart`,
      'Add a column "sku" with a unique number or word for each product.',
    );
  }
  for (const heading of others) {
    const column = columnNamed(heading.normalize('NFC').trim().toLowerCase().replace(REMARK, ''));
    if (column === undefined || at.has(column)) continue;
    throw unreadableList(
      `line ${line} names the column ${quote(heading)}, which may or may not be the ${column} of the products`,
      `Name it "${column}" to import it, or remove it.`,
    );
  }
  if (foreign.length > 0 && !at.has('price')) {
    throw unreadableList(
      `line ${line} names the column ${quote(foreign[0] ?? '')}, but the prices of the shop are in ${shopCurrency} ${CURRENCY_HINT}`,
      `Convert the prices, and name the column "price (${shopCurrency})".`,
    );
  }
  return { at, others: [...others, ...foreign], width: cells.length };
}
