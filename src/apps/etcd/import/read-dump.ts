import { hash } from 'node:crypto';
import { isRecord } from '../../../lib/base/is-object.ts';
import { plural } from '../../../lib/text/plural.ts';
import { type Message, MESSAGES } from '../messages/messages.ts';
import type { EtcdSource } from './etcd-source.ts';

/** An ID as a JSON number, which cannot hold 64 bits. Keys and values are in Base64, so they never match. */
const ID = /("(?:lease|cluster_id|member_id)"\s*:\s*)(-?\d+)/g;

/**
 * Parses the output of `etcdctl get -w json`. It has no TTLs, so its leased keys are left out.
 *
 * @throws Error if the text is no such output, or has only a part of its range
 */
export function readDump(text: string): EtcdSource {
  const json: unknown = JSON.parse(text.replaceAll(ID, '$1"$2"'));
  if (!isRecord(json) || !isRecord(json['header']))
    throw new Error('it is not the output of `etcdctl get -w json`');
  const { header, kvs, more, count }: Message<'RangeResponse'> = MESSAGES.RangeResponse.fromJson(json);
  if (more || count !== kvs.length)
    throw new Error(
      `it has ${kvs.length} of ${plural(count, 'key')}; repeat \`etcdctl get\` without --limit`,
    );
  const entries = kvs.filter(({ lease }) => lease === 0n);
  const leased = kvs.length - entries.length;
  const lacksValues = kvs.length > 0 && kvs.every(({ value }) => value.length === 0);
  return {
    name: hash('sha256', text),
    revision: header?.revision ?? 0,
    leases: new Map(),
    leftOut: [
      ...(leased === 0 ? [] : [`${plural(leased, 'key')} with a lease, whose TTL is not in the file`]),
      ...(lacksValues ? ['all values, if the file was written with --keys-only'] : []),
    ],
    async *entries(): AsyncGenerator<Message<'KeyValue'>> {
      yield* entries;
    },
  };
}
