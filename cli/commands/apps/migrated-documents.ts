import type { MigrateOptions } from '../../../src/client/collection/migrations/migrate.ts';
import type { DocumentKey } from '../../../src/core/machine/features/collection/collection-types.ts';
import {
  DRY_RUN_BYTES_MAX,
  DRY_RUN_COMMANDS_MAX,
} from '../../../src/core/machine/root/versions/machines-requests.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { fromTypedJson } from '../../../src/lib/codec/typed-json.ts';
import type { CliContext } from '../../connection/data-command.ts';
import { UncheckedWrite } from '../../connection/dry-run-channel.ts';

/** The results of a migration's dry run, as far as the cluster can check them together. */
export class MigratedDocuments {
  /** The stored text of each document, by collection and key; undefined for a collection with too many. */
  readonly #texts = new Map<string, Map<DocumentKey, string> | undefined>();
  #bytes = 0;

  readonly add: NonNullable<MigrateOptions['onChecked']> = ({ collection, key, text }) => {
    const texts = this.#texts.has(collection) ? this.#texts.get(collection) : new Map<DocumentKey, string>();
    if (texts === undefined) return;
    this.#bytes += Buffer.byteLength(text);
    const fits = texts.size < DRY_RUN_COMMANDS_MAX && this.#bytes <= DRY_RUN_BYTES_MAX;
    texts.set(key, text);
    this.#texts.set(collection, fits ? texts : undefined);
    // A collection that is too large leaves its share of the limit to the others.
    if (!fits) for (const dropped of texts.values()) this.#bytes -= Buffer.byteLength(dropped);
  };

  /**
   * Throws MIGRATION_FAILED if the results violate a unique index, so that the migration cannot complete in any order.
   *
   * @param cli - a context whose client performs a dry run
   */
  async checkUniqueIndexes({ client, call }: CliContext): Promise<void> {
    for (const [name, texts] of this.#texts) {
      const status = await client.collections.describe(name, call);
      if (status?.indexes.some(({ unique }) => unique) !== true) continue;
      if (texts === undefined)
        throw new UncheckedWrite(`${name} is too large for a check of its unique indexes`);
      const collection = await client.collections.open(name, { ...call, force: true });
      await Promise.all(Array.from(texts.keys(), (key) => collection.delete(key, call)));
      const documents = Array.from(texts.values(), (text) => fromTypedJson(text) as Record<string, unknown>);
      const duplicate = (await collection.insertMany(documents, call)).find(
        ({ error }) => error?.code === 'DUPLICATE',
      )?.error;
      if (duplicate === undefined) continue;
      const message = `the migration of ${JSON.stringify(name)} cannot change every document: ${duplicate.message}`;
      throw new StoreError('MIGRATION_FAILED', message, { outcome: 'not-applied', cause: duplicate });
    }
  }
}
