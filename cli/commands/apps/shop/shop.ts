import type { Command } from 'commander';
import { addCurrencyCommand } from './currency.ts';
import { addOrderCommands } from './order-commands.ts';
import { addProductCommands } from './product-commands.ts';
import { addServeCommand } from './serve.ts';
import { addSubscriptionCommands } from './subscriptions.ts';
import { addShopUserCommands } from './user-commands.ts';

/** Adds `kvorum shop`, the commands for users, products and orders, and their services. */
export function addShopCommand(program: Command): void {
  const shop = program.command('shop').description('Manage the users, products and orders of a shop');
  addShopUserCommands(shop);
  addProductCommands(shop);
  addOrderCommands(shop);
  addSubscriptionCommands(shop);
  addCurrencyCommand(shop);
  addServeCommand(shop);
}
