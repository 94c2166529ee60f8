import { sendCommand } from '../../../../src/client/collection/collection-channel.ts';
import { unlessUnsupported } from '../../../../src/client/unless-unsupported.ts';
import type { DocumentKey } from '../../../../src/core/machine/features/collection/collection-types.ts';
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
    const command = { kind: 'time-to-live', ...this.#address, keys } as const;
    const reply = await unlessUnsupported(sendCommand<'time-to-live'>(client.channel, command, call));
    if (reply !== undefined) return reply.leftMs;
    this.#isSupported = false;
    printWarning('this export has no TTLs, which the cluster reports only once every node is upgraded');
    return this.read(keys);
  }
}
