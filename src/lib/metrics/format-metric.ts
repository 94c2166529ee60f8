/** Formats metric values for tables. An unknown value is shown as a dash. */

import { sizeText } from '../text/size.ts';

type MetricValue = number | null | undefined;

/** Formats a rate in requests per second. A positive rate is never rounded to 0. */
export function rateText(perSecond: MetricValue): string {
  const rate = perSecond ?? 0;
  const digits = rate < 0.1 ? { maximumSignificantDigits: 1 } : { maximumFractionDigits: rate < 10 ? 1 : 0 };
  return perSecond?.toLocaleString('en', digits) ?? '–';
}

/** Formats a request's latency, such as 1.5 ms. */
export function latencyText(ms: MetricValue): string {
  return ms === undefined || ms === null ? '–' : `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;
}

/** Formats a fraction as a percentage with two decimals. A value below 1 is never rounded up to 100 %. */
export function percentText(part: MetricValue): string {
  if (part === undefined || part === null) return '–';
  return part === 1 ? '100 %' : `${(Math.floor(part * 10_000) / 100).toFixed(2)} %`;
}

/** Formats a number of bytes. */
export function bytesText(bytes: MetricValue): string {
  return bytes === undefined || bytes === null ? '–' : sizeText(bytes);
}
