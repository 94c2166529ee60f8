import type { Command } from 'commander';
import type { Product } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { withoutUndefined } from '../../../../src/lib/base/without-undefined.ts';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { runChange } from '../../../connection/run-change.ts';
import { addConfirmFlags, type ConfirmFlags } from '../../../input/confirm.ts';
import { addLimitFlag, parseSigned, parseWhole } from '../../../input/parsers.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { badUsage } from '../../../output/failure.ts';
import { printDone, printJson } from '../../../output/output.ts';
import { type MetaFlag, metaOption } from './meta-option.ts';
import { findProduct, productIdOf, namingOption } from './named-records.ts';
import { parsePrice, PRICE_HELP, toMinor } from './price.ts';
import { addExportProductsCommand } from './product-export.ts';
import { addImportProductsCommand } from './product-import.ts';
import { accepted, acceptedIn } from './refusal.ts';
import { printProduct, printProducts } from './rows.ts';

/** Adds `kvorum shop product`, the commands for the products of a shop. */
export function addProductCommands(shop: Command): void {
  const product = shop.command('product').description('Add, change and list products');
  addAddProductCommand(product);
  addUpdateProductCommand(product);
  addDeleteProductCommand(product);
  addShowProductCommand(product);
  addListProductsCommand(product);
  addImportProductsCommand(product);
  addExportProductsCommand(product);
}

interface AddFlags extends DataFlags, MetaFlag {
  readonly price: string;
  readonly stock: number;
  readonly description?: string;
  readonly sku?: string;
  readonly inactive?: boolean;
}

function addAddProductCommand(parent: Command): void {
  const command = dataCommand(parent, 'add <name>', 'Add a product', [
    'npx kvorum shop product add "Blue mug" --price 12.50 --stock 40',
    'npx kvorum shop product add Lamp --price "49,00 EUR" --description "For the desk"',
  ])
    .requiredOption('--price <price>', `price, ${PRICE_HELP}`, parsePrice)
    .option('--stock <units>', 'units in stock', parseWhole, 0)
    .option('--description <text>', 'description of the product')
    .option('--sku <number>', 'article number; unique, ignoring case')
    .option('--inactive', 'do not sell it yet')
    .addOption(metaOption('new'));
  onCluster(command, async (cli, name: string, flags: AddFlags) => {
    const { client, call } = cli;
    const { price, stock, description, sku, inactive, meta } = flags;
    const priceMinor = await toMinor(cli, price);
    const more = {
      ...withoutUndefined({ description, sku, meta }),
      ...(inactive === true && { active: false }),
    };
    const reply = await client.shop.products.add({ name, priceMinor, stock, ...more }, call);
    await printProduct(accepted(reply).product, flags, cli);
  });
}

interface UpdateFlags extends DataFlags, MetaFlag {
  readonly name?: string;
  readonly description?: string;
  readonly price?: string;
  readonly ifRev?: number;
  readonly restock?: number;
  readonly sku?: string;
  readonly active?: boolean;
}

function addUpdateProductCommand(parent: Command): void {
  const command = dataCommand(parent, 'update <product>', 'Change a product, or its stock', [
    'npx kvorum shop product update mug-1 --price 11.50',
    'npx kvorum shop product update 23 --restock 20',
    'npx kvorum shop product update 23 --restock=-2     # two broke',
  ])
    .option('--name <name>', 'the new name')
    .option('--description <text>', 'the new description')
    .option('--price <price>', `the new price, ${PRICE_HELP}`, parsePrice)
    .option('--restock <units>', 'units to add to the stock; a negative number removes units', parseSigned)
    .option('--sku <number>', 'the new article number')
    .option('--active', 'sell the product')
    .option('--no-active', 'stop selling the product')
    .addOption(metaOption('replace'))
    .option('--if-rev <revision>', 'only if the product was last changed at this revision', parseWhole);
  command.addOption(namingOption('product'));
  onCluster(command, async (cli, word: string, flags: UpdateFlags) => {
    const { client, call } = cli;
    const { name, description, price, restock, sku, active, meta, ifRev: ifRevision } = flags;
    const change = {
      ...withoutUndefined({ name, description }),
      ...(price === undefined ? {} : { priceMinor: await toMinor(cli, price) }),
      ...withoutUndefined({ restock, sku, active, meta }),
    };
    if (Object.keys(change).length === 0) throw badUsage('name at least one change, such as --price');
    const productId = await productIdOf(cli, word, flags);
    const condition = ifRevision === undefined ? {} : { ifRevision };
    const reply = await client.shop.products.update(productId, { ...change, ...condition }, call);
    await printProduct(accepted(reply).product, flags, cli);
  });
}

function addDeleteProductCommand(parent: Command): void {
  const command = dataCommand(
    parent,
    'delete <product>',
    'Delete a product; fails while an open order contains it',
    ['npx kvorum shop product delete mug-1', 'npx kvorum shop product delete 23 --yes'],
  ).aliases(['remove', 'rm']);
  addConfirmFlags(command);
  command.addOption(namingOption('product'));
  onCluster(command, async (cli, word: string, flags: DataFlags & ConfirmFlags) => {
    const { client, call } = cli;
    const id = await productIdOf({ client, call }, word, flags);
    const look = async () => {
      const { productId, name, sku, stock } = await findProduct({ client, call }, String(id), {
        ...flags,
        productBy: 'id',
      });
      const number = sku === undefined ? '' : `, SKU ${sku}`;
      const gone = [`product ${productId}, ${name}${number}, with ${stock} in stock`];
      return { question: 'Delete this product?', gone };
    };
    await runChange(cli, flags, {
      look,
      change: (target) => acceptedIn(cli, target.client.shop.products.delete(id, call)),
      report: ({ productId }) =>
        printDone(flags, { productId, deleted: true }, `deleted product ${productId}`),
    });
  });
}

interface ShowFlags extends DataFlags {
  readonly sku?: boolean;
}

function addShowProductCommand(parent: Command): void {
  const command = dataCommand(parent, 'show <product>', 'Show a product, by id or by article number', [
    'npx kvorum shop product show mug-1',
    'npx kvorum shop product show 23',
    'npx kvorum shop product show 23 --json',
  ]).option('--sku', 'treat a number as an article number, even if it is also an id');
  command.addOption(namingOption('product'));
  refuseIfUnused<ShowFlags>(command, 'with --sku', ['--product-by'], ({ sku }) => sku === true);
  onCluster(command, async (cli, word: string, flags: ShowFlags) => {
    const product = await findProduct(cli, word, flags.sku === true ? { ...flags, productBy: 'sku' } : flags);
    await printProduct(product, flags, cli);
  });
}

interface ListFlags extends DataFlags {
  readonly name?: string;
  readonly active?: boolean;
  readonly limit?: number;
}

function addListProductsCommand(parent: Command): void {
  const command = dataCommand(parent, 'list', 'List the products', [
    'npx kvorum shop product list',
    'npx kvorum shop product list --json',
  ])
    .alias('ls')
    .option('--name <start>', 'only those whose name has this prefix, ignoring case')
    .option('--active', 'only those on sale')
    .option('--no-active', 'only those not on sale');
  addLimitFlag(command);
  onCluster(command, async (cli, flags: ListFlags) => {
    const { client, call } = cli;
    const { limit = Infinity } = flags;
    const products: Product[] = [];
    const filter = withoutUndefined({ namePrefix: flags.name, active: flags.active });
    for await (const product of client.shop.products.list({ ...call, ...filter })) {
      if (products.length >= limit) break;
      products.push(product);
    }
    if (flags.json === true) printJson({ products });
    else await printProducts(products, cli);
  });
}
