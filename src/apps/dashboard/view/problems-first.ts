import type { Health } from '../dashboard-update.ts';

/** Moves the rows that need attention to the front, so that a truncated list has them. */
export function problemsFirst<Row extends { readonly health: Health }>(rows: readonly Row[]): readonly Row[] {
  return rows.toSorted((one, other) => Number(one.health === 'fine') - Number(other.health === 'fine'));
}
