import { type Command, InvalidArgumentError } from 'commander';
import { dataCommand, type DataFlags, onCluster } from '../../../connection/data-command.ts';
import { printDone, printResult } from '../../../output/output.ts';
import { accepted } from './refusal.ts';
import { readCurrency } from './shop-catalog.ts';

/** Adds `kvorum shop currency`. */
export function addCurrencyCommand(parent: Command): void {
  const command = dataCommand(parent, 'currency', 'Show the currency, or set it before the first order', [
    'npx kvorum shop currency',
    'npx kvorum shop currency USD',
  ]).argument('[code]', 'ISO 4217 code; existing prices keep their number of minor units', parseCode);
  onCluster(command, async (cli, currency: string | undefined, flags: DataFlags) => {
    if (currency === undefined) {
      const current = await readCurrency(cli);
      return printResult(flags, { currency: current }, current);
    }
    accepted(await cli.client.shop.setCurrency(currency, cli.call));
    printDone(flags, { currency }, `the currency of the shop is ${currency}; no price was converted`);
  });
}

function parseCode(text: string): string {
  const code = text.trim().toUpperCase();
  if (Intl.supportedValuesOf('currency').includes(code)) return code;
  throw new InvalidArgumentError('It must be the code of a currency, such as USD.');
}
