import { hash } from 'node:crypto';
import type { Product } from '../../../core/machine/features/shop/shop-types.ts';

/** A product as it was when its row was exported. Text fields are stored only as fingerprints (short hashes). */
export interface ExportedRow {
  /** Fingerprint of the cluster id. */
  readonly cluster: string;
  readonly productId: number;
  readonly currency: string;
  readonly priceMinor: number;
  readonly stock: number;
  readonly supplied: number;
  readonly active: boolean;
  readonly sku: string;
  readonly name: string;
  readonly description: string;
}

const VERSION = 'k1';
const PATTERN =
  /^k1\.([\w-]{8})\.(\d+)\.([A-Z]{3})\.(\d+)\.(\d+)\.(\d+)\.(yes|no)\.([\w-]{8})\.([\w-]{8})\.([\w-]{8})$/;
const FINGERPRINT_LENGTH = 8;

/**
 * Formats the CSV cell that records a product's state at export. It starts with a letter, so spreadsheets treat it as text.
 */
export function formatExportedRow(
  { productId, sku, name, description, priceMinor, stock, supplied, active }: Product,
  { currency, clusterId }: { readonly currency: string; readonly clusterId: string },
): string {
  const numbers = [priceMinor, stock, supplied];
  const texts = [fingerprintOfSku(sku), ...[name, description].map(fingerprint)];
  const cells = [
    fingerprint(clusterId),
    productId,
    currency,
    ...numbers,
    active === false ? 'no' : 'yes',
    ...texts,
  ];
  return [VERSION, ...cells].join('.');
}

/** Parses a cell written by {@link formatExportedRow}. Returns undefined if the cell is in any other format. */
export function parseExportedRow(cell: string): ExportedRow | undefined {
  const match = PATTERN.exec(cell);
  if (match === null) return undefined;
  const [, cluster = '', productId, currency = '', priceMinor, stock, supplied, active, ...texts] = match;
  const [sku = '', name = '', description = ''] = texts;
  return {
    cluster,
    productId: Number(productId),
    currency,
    priceMinor: Number(priceMinor),
    stock: Number(stock),
    supplied: Number(supplied),
    active: active === 'yes',
    sku,
    name,
    description,
  };
}

/** Returns a case-insensitive fingerprint of a SKU. */
export function fingerprintOfSku(sku = ''): string {
  return fingerprint(sku.toLowerCase());
}

/** Returns a short hash that is equal for equal texts, whichever spreadsheet saved them. */
export function fingerprint(text: string): string {
  const digest = hash('sha256', plainText(text), 'base64url');
  return digest.slice(0, FINGERPRINT_LENGTH);
}

/**
 * Normalizes text for comparison, because spreadsheets replace whitespace, macOS decomposes umlauts, and the CSV reader
 * trims cells.
 */
export function plainText(text: string): string {
  return text
    .normalize('NFC')
    .replaceAll('\r\n', '\n')
    .replaceAll(/[\u00a0\u202f]/g, ' ')
    .trim();
}
