import type { Command } from 'commander';
import type { Alert } from '../../../../src/client/alerts/alerts-client.ts';
import type { ReadOptions } from '../../../../src/client/options.ts';
import type { ServiceInstance } from '../../../../src/core/machine/features/registry/registry-types.ts';
import { takesRequests } from '../../../../src/http/balancing/instance.ts';
import { isInGrace } from '../../../../src/lib/base/heartbeat-grace.ts';
import { shellQuote } from '../../../../src/lib/text/shell-quote.ts';
import { type GatewayView, gatewayViews } from '../../../../src/service/gateway-views.ts';
import { dataCommand, type DataFlags, withClient } from '../../../connection/data-command.ts';
import { formatTime } from '../../../output/output.ts';
import { readWithStaleFallback } from '../../../shared/read-with-stale-fallback.ts';
import { addressOf } from '../../apps/service/address.ts';
import { type Finding, printFinding } from './finding.ts';

/** Adds `kvorum why not-in-rotation`. */
export function addNotInRotationCommand(parent: Command): void {
  dataCommand(parent, 'not-in-rotation <service>', 'Why instances of a service get no requests', [
    'npx kvorum why not-in-rotation web',
  ]).action((service: string, flags: DataFlags) =>
    withClient(flags, async ({ client, call }) => {
      const lookup = (options: ReadOptions): Promise<readonly ServiceInstance[]> =>
        client.registry.lookup(service, options);
      const { found: instances } = await readWithStaleFallback(lookup, call);
      const finding = explainRotation(service, instances, await gatewayViews(client.registry, service));
      // Without permission to read alerts, the diagnosis relies on the registry alone.
      const alerts = await client.alerts.list(call).then(
        (list) => list.alerts,
        () => [],
      );
      printFinding(withRestarts(service, withSilenceAdvice(service, finding, alerts), alerts), flags);
    }),
  );
}

/** Adds the service's active crash loop alerts to a finding. A process that exits before it is ready never registers. */
export function withRestarts(service: string, finding: Finding, alerts: readonly Alert[]): Finding {
  const restarts = alerts.filter(
    ({ name, subject, endWallMs }) =>
      name === 'program-restarts' && endWallMs === undefined && subject.split(' ')[0] === service,
  );
  if (restarts.length === 0) return finding;
  return {
    answer: `${finding.answer} ${restarts[0]?.text}`,
    evidence: [...finding.evidence, ...restarts.map(({ subject, text }) => [subject, text] as const)],
    next: 'Check what that process prints before it exits. It restarts automatically.',
  };
}

/** If the service has an active `service-down` alert and no instances, adds advice on silencing that alert. */
export function withSilenceAdvice(service: string, finding: Finding, alerts: readonly Alert[]): Finding {
  const isMissed = alerts.some(
    ({ name, subject, endWallMs }) =>
      name === 'service-down' && endWallMs === undefined && subject === service,
  );
  if (!isMissed || finding.evidence.length > 0) return finding;
  const silence = `npx kvorum alert silence service-down ${shellQuote(service)} --for 365d`;
  return { ...finding, next: `${finding.next} If the service was removed permanently, use \`${silence}\`.` };
}

/**
 * Explains which instances get no requests: because of their latest health checks, or because a gateway has had
 * problems with them.
 *
 * @param views - the instances as the gateways see them
 */
export function explainRotation(
  service: string,
  instances: readonly ServiceInstance[],
  views: readonly GatewayView[] = [],
): Finding {
  const evidence = instances.flatMap((each): readonly (readonly [string, string])[] => {
    const name = `${each.hostId ?? each.id} at ${addressOf(each)}`;
    const seen = views.filter(({ instance, note }) => instance === each.id && note !== '');
    return [
      [name, stateOf(each)],
      ...seen.map(({ gateway, note }) => [`${name}, at the gateway ${gateway}`, note] as const),
    ];
  });
  // Without a gateway's view, it is unknown whether an instance in its grace period confirms.
  const graced = instances.filter(
    (each) => isInGrace(each) && !views.some(({ instance, isUsed }) => instance === each.id && !isUsed),
  );
  const unavailable = instances.filter((instance) => !takesRequests(instance) && !graced.includes(instance));
  if (instances.length === 0)
    return {
      answer: `No instance of ${service} is registered.`,
      evidence,
      next: 'Start one that joins the registry, or register it with `npx kvorum service add`.',
    };
  if (unavailable.length === 0 && graced[0] !== undefined)
    return {
      answer: `${graced.length} of ${instances.length} instances of ${service} ${graced.length === 1 ? 'is' : 'are'} critical: ${graced[0].id} ${stateOf(graced[0])}.`,
      evidence,
      next: 'Check that it runs and can reach the cluster. To stop its traffic, use `npx kvorum service drain`.',
    };
  if (unavailable.length === 0) return explainGateways(service, instances, { views, evidence });
  const [first] = unavailable;
  const hasCheck = first?.checks?.some(({ status }) => status === 'critical') === true;
  const reason = first === undefined ? '' : stateOf(first);
  const rest = unavailable.length > 1 ? '; the table lists the others' : '';
  return {
    answer: `${unavailable.length} of ${instances.length} instances of ${service} ${unavailable.length === 1 ? 'gets' : 'get'} no requests: ${first?.hostId ?? first?.id} ${reason}${rest}.`,
    evidence,
    next:
      first?.status === 'passing'
        ? 'Register it with the port on which it listens, and with a weight above 0.'
        : first?.status === 'draining' || first?.wasDrained === true
          ? `Readiness ends no drain, and only its agent's API ends a maintenance mode. If an operator drained it, \`npx kvorum service drain ${shellQuote(service)} ${shellQuote(first.id)} --undo\` brings it back.`
          : hasCheck
            ? 'Fix the problem that the check reports; the instance comes back automatically.'
            : 'Restart it, or check the end of its log: `npx kvorum logs` shows the logs on this host.',
  };
}

/** Explains whether a gateway withholds requests from an instance, when the registry considers all instances healthy. */
function explainGateways(
  service: string,
  instances: readonly ServiceInstance[],
  { views, evidence }: { readonly views: readonly GatewayView[]; readonly evidence: Finding['evidence'] },
): Finding {
  const heardMs = Math.max(...instances.map(({ ttlMs }) => ttlMs));
  const out = views.find(({ isUsed }) => !isUsed);
  if (out === undefined)
    return {
      answer: `All instances of ${service} get requests, according to the heartbeats of the last ${heardMs / 1_000} s.`,
      evidence,
    };
  return {
    answer: `The gateway ${out.gateway} sends no requests to ${out.instance} of ${service}: ${out.note}.`,
    evidence,
    next:
      "See that instance's responses with `npx kvorum trace`. It automatically gets requests again once it " +
      'responds successfully.',
  };
}

function stateOf(instance: ServiceInstance): string {
  const { status, port, checks = [], ttlMs } = instance;
  const failed = checks.find((check) => check.status === 'critical');
  if (status === 'draining')
    return `is draining, and accepts no new requests${failed === undefined ? '' : `: ${failed.output.trim()}`}`;
  if (instance.wasDrained === true) return 'was drained, and is critical';
  if (isInGrace(instance))
    return `is in its grace period of ${formatTime(instance.deregisterAfterMs)}, and gets requests only while it confirms to its callers that it is ready`;
  if (takesRequests(instance)) return 'gets requests';
  if (status === 'passing') return port === 0 ? 'is registered without a port' : 'has weight 0';
  if (failed !== undefined)
    return `fails its check ${failed.name}: ${failed.output.trim() || 'it has not responded yet'}`;
  return `has sent no heartbeat for ${ttlMs / 1_000} s, or has reported itself unhealthy`;
}
