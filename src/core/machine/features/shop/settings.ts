import type { ReadRecords, Records } from '../../../records/records.ts';
import type { Applied } from '../../framework/machine.ts';
import { readArchiveSummary } from './archive/archive-records.ts';
import { createRefusal } from './refusal.ts';
import type { SettingsCommand, ShopResult, ShopSettings } from './shop-types.ts';

const KEY = 'c';

/** Reads the settings of the shop, with their defaults. */
export function readSettings(records: ReadRecords): ShopSettings {
  return records.get<ShopSettings>(KEY) ?? { currency: 'EUR' };
}

/** Sets the currency. Stored amounts do not include a currency, so the currency cannot change once an order exists. */
export function applySettingsCommand(records: Records, { currency }: SettingsCommand): Applied<ShopResult> {
  const before = readSettings(records);
  const [order] = records.range('o/', 'o0', { limit: 1 });
  const hasOrders = order !== undefined || readArchiveSummary(records).totals.orders > 0;
  if (hasOrders && before.currency !== currency)
    return createRefusal('currency-in-use', `the shop has orders in ${before.currency}`);
  const settings: ShopSettings = { currency };
  records.put(KEY, settings);
  return { result: { kind: 'settings', settings }, events: [] };
}
