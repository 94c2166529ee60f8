import { sendCommand } from '../../../../src/client/collection/collection-channel.ts';
import type { DocumentKey } from '../../../../src/core/machine/features/collection/collection-types.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { printWarning } from '../../../output/output.ts';

/** Reads the remaining TTLs of a collection's documents. */
export class TtlReader {
  readonly #cli: CliContext;
  readonly #address: { readonly collection: string; readonly keyField: string };
  #isSupported = true;

  constructor(cli: CliContext, collection: string, keyField: string) {
    this.#cli = cli;
    this.#address = { collection, keyField };
  }

  /** Returns for each key the ms until its document expires; 0 if it never does, and null if it is gone. */
  async read(keys: readonly DocumentKey[]): Promise<readonly (number | null)[]> {
    if (!this.#isSupported) return keys.map(() => 0);
    const { client, call } = this.#cli;
    try {
      const command = { kind: 'time-to-live', ...this.#address, keys } as const;
      return (await sendCommand<'time-to-live'>(client.channel, command, call)).leftMs;
    } catch (error) {
      // A node of the previous release does not know the command. An export must work during its upgrade too.
      const isEarly =
        error instanceof StoreError && ['VERSION_UNSUPPORTED', 'BAD_REQUEST'].includes(error.code);
      if (!isEarly) throw error;
      this.#isSupported = false;
      printWarning('this export has no TTLs, which the cluster reports only once every node is upgraded');
      return this.read(keys);
    }
  }
}
