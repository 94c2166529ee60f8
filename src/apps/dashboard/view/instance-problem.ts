import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';

/**
 * Describes why an instance takes no requests, or the problem in its `problem` or `lacks` metadata (set by gateways).
 * The text is a verb phrase such as `is draining`. Returns undefined if the instance is healthy.
 */
export function instanceProblem({
  status,
  checks = [],
  meta,
}: Pick<ServiceInstance, 'status' | 'checks' | 'meta'>): string | undefined {
  const failing = checks.find((check) => check.status !== 'passing');
  const detail = failing === undefined ? '' : `: ${failing.name}: ${failing.output}`;
  if (status === 'draining') return 'is draining';
  if (status === 'critical')
    return detail === '' ? 'has missed its heartbeats' : `fails a health check${detail}`;
  if (failing !== undefined) return `warns${detail}`;
  const problem = meta['problem'] ?? meta['lacks'];
  return problem === undefined ? undefined : `reports: ${problem}`;
}
