import type { Inventory } from '../../../../src/operations/backup/plan/inventory.ts';
import { openStorage } from '../../../../src/operations/backup/storage/open-storage.ts';

/** Opens a backup directory or S3 address, which must exist. */
export async function openInventory(destination: string): Promise<Inventory> {
  const { Inventory } = await import('../../../../src/operations/backup/plan/inventory.ts');
  const inventory = new Inventory(await openStorage(destination), destination);
  await inventory.storage.check(inventory.directory);
  return inventory;
}
