import type { Health } from '../dashboard-update.ts';
import { type PageLocation, urlWith } from './page-location.ts';

/** Selects the rows that the page shows. The filter is stored in the URL, so that a view can be shared. */
export interface PageFilter {
  /** Text that a name, an address or a note must contain. */
  readonly text: string;
  /** Whether healthy rows are hidden. */
  readonly onlyWrong: boolean;
}

export function filterIn(location: PageLocation): PageFilter {
  return { text: location.get('q') ?? '', onlyWrong: location.get('only') === 'wrong' };
}

/** Returns the page's URL with another filter, which starts at the first page of rows. */
export function urlWithFilter(location: PageLocation, changes: Readonly<Record<string, string>>): string {
  return urlWith(location, { ...changes, cursor: undefined, skip: undefined });
}

/** Whether a row passes the filter. */
export function passesFilter(
  { text, onlyWrong }: PageFilter,
  health: Health,
  words: readonly string[],
): boolean {
  if (onlyWrong && health === 'fine') return false;
  const wanted = text.trim().toLowerCase();
  return wanted === '' || words.some((word) => word.toLowerCase().includes(wanted));
}

export function countText(count: number | null | undefined): string {
  return count?.toLocaleString('en') ?? '–';
}

/** Formats how many rows of a table are shown. */
export function rowCountText(visible: number, total: number): string {
  return visible === total ? countText(total) : `${countText(visible)} of ${countText(total)}`;
}
