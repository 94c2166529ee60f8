import { StoreError } from '../../../lib/base/errors.ts';
import { pickFields } from '../../../lib/base/read-fields.ts';
import { fromTaggedValue } from '../../../lib/codec/typed-json.ts';
import { CALL_OPTIONS } from '../../calls/option-rules.ts';
import type { CallOptions } from '../../options.ts';
import type { CollectionChannel } from '../collection-channel.ts';
import { withKey } from '../collection-errors.ts';
import { isSame } from '../definition/differences.ts';
import { pageAfter, Pager, type QueryOptions } from '../queries/pager.ts';

/** What decides the result of a bulk write. */
export interface BulkSelection {
  readonly index: string;
  readonly range: QueryOptions;
  /** The caller's function, if the write updates with one. */
  readonly edit?: ((document: never) => unknown) | undefined;
}

/**
 * Reads the range of a bulk write without a definition, and refuses it if deployments with different defaults would
 * select different documents, or store different ones.
 *
 * @throws StoreError BAD_REQUEST
 */
export async function refuseDisputedDefaults(
  channel: CollectionChannel,
  { index, range, edit }: BulkSelection,
  call: () => CallOptions,
): Promise<void> {
  const { name, key, shape } = channel.defined;
  const { filter } = range;
  const shapes = shape.appliedShapes;
  if (shapes === undefined || shapes.defaults.length === 1 || (filter ?? edit) === undefined) return;
  const outcomeOf = (json: unknown): unknown => {
    const document = fromTaggedValue(json) as never;
    return (filter === undefined || Boolean(filter(document))) && (edit?.(document) ?? true);
  };
  for (let { page } = new Pager(channel.defined, index, { ...range, cursor: undefined }); ;) {
    const { documents, last } = await channel.page(page, pickFields(call(), CALL_OPTIONS));
    for (const json of documents) {
      const readings = shapes.readingsOf(json);
      if (areAllSame(readings) || areAllSame(readings.map(outcomeOf))) continue;
      const message = `the deployments of ${JSON.stringify(name)} disagree on a default on which this write depends`;
      const advice =
        'Store the defaults of the right definition, with a migration without a function, and then repeat this.';
      throw withKey(new StoreError('BAD_REQUEST', message, { outcome: 'not-applied', advice }), json[key]);
    }
    if (last === undefined) return;
    page = pageAfter(page, last);
  }
}

function areAllSame(values: readonly unknown[]): boolean {
  return values.every((each) => isSame(each, values[0]));
}
