/** Reports quota usage to operators. */

import { type KeyQuota, usedShare } from '../core/machine/store/quota/quota-requests.ts';
import { displayText } from '../lib/base/binary-string.ts';
import type { Metric } from '../lib/metrics/metrics-text.ts';
import type { Alarm } from '../wire/client-frames.ts';

const ALARM_SHARE = 0.9;
/** Maximum number of key prefixes that one quota alarm lists. */
const NAMED_MAX = 5;

/** Returns one alarm that lists the nearly full quotas, fullest first; none if there are no such quotas. */
export function quotaAlarms(quotas: readonly KeyQuota[]): readonly Alarm[] {
  const scarce = quotas
    .map((quota) => ({ prefix: quota.prefix, share: usedShare(quota) }))
    .filter(({ share }) => share >= ALARM_SHARE)
    .sort((one, other) => other.share - one.share);
  if (scarce.length === 0) return [];
  const named = scarce
    .slice(0, NAMED_MAX)
    .map(({ prefix, share }) => `${JSON.stringify(displayText(prefix))} (${Math.floor(100 * share)} %)`);
  const others = scarce.length > NAMED_MAX ? ` and ${scarce.length - NAMED_MAX} more` : '';
  const message =
    `keys nearly fill the quota of their prefix: ${named.join(', ')}${others}. At 100 %, puts that need more ` +
    'are refused. Raise the quota, or delete keys: `npx kvorum quota list`';
  return [{ code: 'NO_SPACE', kind: 'quota-full', message }];
}

/** Returns metrics for the usage of each key quota. */
export function quotaMetrics(quotas: readonly KeyQuota[]): readonly Metric[] {
  const gauge = (name: string, help: string, valueOf: (quota: KeyQuota) => number | undefined): Metric => ({
    kind: 'gauge',
    name: `kvorum_quota_${name}`,
    help,
    samples: quotas.flatMap((quota) => {
      const value = valueOf(quota);
      return value === undefined ? [] : [{ labels: { prefix: displayText(quota.prefix) }, value }];
    }),
  });
  return [
    gauge('keys', 'Keys with a prefix that has a quota.', ({ keys }) => keys),
    gauge('keys_max', 'Keys that the quota of a prefix allows.', ({ keysMax }) => keysMax),
    gauge(
      'bytes',
      'Bytes of the keys with a prefix that has a quota, and of their values.',
      ({ bytes }) => bytes,
    ),
    gauge('bytes_max', 'Bytes that the quota of a prefix allows.', ({ bytesMax }) => bytesMax),
    gauge('used_ratio', 'Fraction of the quota of a prefix that is used. At 1 it is full.', usedShare),
  ];
}
