import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import type { LocalService } from '../agent/local-service.ts';
import {
  metaIn,
  readService,
  instanceId,
  type ServiceDefinition,
  withChecksOf,
} from '../agent/service-definition.ts';
import { waitBriefly } from '../agent/wait-briefly.ts';
import { AGENT_SERVICE, serviceIdOf } from '../catalog/catalog.ts';
import { checkShape } from '../catalog/check-shapes.ts';
import { type ExternalHost, hostAddressOf, noteOf } from '../catalog/host-note.ts';
import { givenChecks, readStaticCheck, type CheckDefinition } from '../checks/check-definition.ts';
import { ConsulError } from './consul-error.ts';
import { type ConsulRequest, inLowerCase } from './consul-request.ts';
import { requireAll, requires, toWrite } from './endpoint-access.ts';
import { type Need, type ConsulResponse, type Endpoint, type ConsulDependencies } from './endpoint.ts';
import { type LowerFields, objectIn, textIn } from './lower-fields.ts';
import { warnOfMesh } from './mesh-warning.ts';
import { requireLocal } from './scopes.ts';

function hostIn(fields: LowerFields): ExternalHost {
  const has = (name: string): boolean => Object.keys(objectIn(fields, name)).length > 0;
  return {
    ...(textIn(fields, 'id') !== '' && { id: textIn(fields, 'id') }),
    ...(has('taggedaddresses') && { taggedAddresses: metaIn(fields, 'taggedaddresses') }),
    ...(has('nodemeta') && { meta: metaIn(fields, 'nodemeta') }),
  };
}

const DONE: ConsulResponse = { body: true };

/** Endpoints that register services on behalf of other hosts. */
export const CATALOG_ENDPOINTS: readonly Endpoint[] = [
  {
    methods: ['PUT', 'POST'],
    path: '/v1/catalog/register',
    access: requires(needsToRegister),
    differs:
      'requires a service, which lasts as long as the agent that received it, or until it is deregistered',
    handle: register,
  },
  {
    methods: ['PUT', 'POST'],
    path: '/v1/catalog/deregister',
    access: requires(needsToDeregister, (request, { scopes }) =>
      scopes.admit('delete', request, request.fields).then(() => DONE),
    ),
    handle: deregister,
  },
];

interface Registration {
  readonly requested: ServiceDefinition;
  /** Checks for other services of the same host. */
  readonly foreign: readonly { readonly check: CheckDefinition; readonly other: ServiceDefinition }[];
}

function needsToRegister({ fields }: ConsulRequest, dependencies: ConsulDependencies): readonly Need[] {
  const { requested, foreign } = readRegistration(fields, dependencies);
  const definitions = [requested, ...foreign.map(({ check, other }) => ({ ...other, checks: [check] }))];
  return toWrite(definitions.flatMap((each) => dependencies.agent.changedBy(each)));
}

async function register(request: ConsulRequest, dependencies: ConsulDependencies): Promise<ConsulResponse> {
  const { fields } = request;
  const { agent, scopes } = dependencies;
  const { requested, foreign } = readRegistration(fields, dependencies);
  const inherited = await checksToTakeOver(requested, dependencies);
  await scopes.admit('put', request, fields);
  const headers = warnOfMesh(objectIn(fields, 'service'), requested, dependencies);
  const definition = withChecksOf({ ...requested, checks: inherited }, requested);
  // Authorize again: the inherited checks are known only now, and may displace checks of other services.
  await requireAll(() => toWrite(agent.changedBy(definition)), request, dependencies);
  await agent.register(definition);
  for (const { check, other } of foreign) await agent.addCheck(check, other.id, requested.node);
  return { ...DONE, headers };
}

function readRegistration(fields: LowerFields, dependencies: ConsulDependencies): Registration {
  const { agent, catalog } = dependencies;
  const service = objectIn(fields, 'service');
  requireLocal({ ...fields, peername: fields['peername'] || service['peername'] });
  const node = textIn(fields, 'node');
  const instances = catalog.instancesOn(node);
  const presence = instances.find((each) => each.service === AGENT_SERVICE);
  const kept = fields['skipnodeupdate'] === true ? (presence ?? instances[0]) : undefined;
  const address = kept === undefined ? textIn(fields, 'address') : hostAddressOf(kept);
  if (node === '' || address === '') throw new ConsulError(400, 'Must provide node and address');
  if (Object.keys(service).length === 0)
    throw new ConsulError(400, 'Must provide a service: a host is listed only through its services');
  const definition = readService(
    { ...service, address: textIn(service, 'address') || address, check: {}, checks: [] },
    node,
  );
  const checks = givenChecks(fields).map((check, at) => ({
    check: readStaticCheck(check, `service:${definition.id}:${at + 1}`),
    other: otherServiceOf(check, definition, dependencies),
  }));
  const external = kept === undefined ? hostIn(fields) : noteOf(kept).external;
  const requested = {
    ...definition,
    hostAddress: address,
    ...(node !== agent.node && presence === undefined && external !== undefined && { external }),
    checks: checks.flatMap(({ check, other }) => (other === undefined ? check : [])),
  };
  return {
    requested,
    foreign: checks.flatMap(({ check, other }) => (other === undefined ? [] : { check, other })),
  };
}

/** Returns the service of a check, unless that is the registered one or none. */
function otherServiceOf(
  check: LowerFields,
  { id, node }: ServiceDefinition,
  { agent, catalog }: ConsulDependencies,
): ServiceDefinition | undefined {
  const serviceId = textIn(check, 'serviceid');
  if (serviceId === '' || serviceId === id) return undefined;
  const other = agent.service(serviceId, node);
  if (other !== undefined) return other.definition;
  if (catalog.instancesOn(node).some((each) => serviceIdOf(each) === serviceId))
    throw heldElsewhere(serviceId, node);
  throw new ConsulError(
    400,
    `Missing service registration: a check has the unknown ServiceID ${JSON.stringify(serviceId)}`,
  );
}

/**
 * Returns the checks of a service that moves here from another agent.
 *
 * @throws ConsulError 409 if that agent runs one of them, or holds the service in maintenance mode
 */
async function checksToTakeOver(
  { id, node, name }: ServiceDefinition,
  { agent, catalog, client, contact }: ConsulDependencies,
): Promise<readonly CheckDefinition[]> {
  if (node === agent.node || agent.service(id, node) !== undefined) return [];
  // The agent accepts registrations while the cluster is unavailable.
  const current = contact.isKnown ? await client.registry.lookup(name).catch(() => undefined) : undefined;
  const known = (current ?? catalog.instancesOf(name)).find((each) => each.id === instanceId(node, id));
  const checks = known?.checks?.map((check) => checkShape(check, known)) ?? [];
  if (checks.some((check) => check['Type'] !== '')) throw heldElsewhere(id, node);
  return checks.map((check) => readStaticCheck(inLowerCase(check), ''));
}

function instancesToDeregister(
  fields: LowerFields,
  { catalog }: ConsulDependencies,
): readonly ServiceInstance[] {
  requireLocal(fields);
  const node = textIn(fields, 'node');
  const id = textIn(fields, 'serviceid');
  if (node === '') throw new ConsulError(400, 'Must provide node');
  return catalog.instancesOn(node).filter((each) => id === '' || serviceIdOf(each) === id);
}

function needsToDeregister({ fields }: ConsulRequest, dependencies: ConsulDependencies): readonly Need[] {
  return instancesToDeregister(fields, dependencies).flatMap((instance) => {
    const { service } = instance;
    const local = dependencies.agent.service(serviceIdOf(instance), textIn(fields, 'node'));
    if (local !== undefined) return toWrite([service, local.definition.name]);
    return { may: 'write', service, needsNode: textIn(fields, 'checkid') === '' };
  });
}

async function deregister(request: ConsulRequest, dependencies: ConsulDependencies): Promise<ConsulResponse> {
  const { fields } = request;
  const { agent, client, scopes, sessions } = dependencies;
  const instances = instancesToDeregister(fields, dependencies);
  const node = textIn(fields, 'node');
  const id = textIn(fields, 'serviceid');
  const check = textIn(fields, 'checkid');
  await scopes.admit('delete', request, fields);
  const localOf = (instance: ServiceInstance): LocalService | undefined =>
    instance.service === AGENT_SERVICE && node === agent.node
      ? agent.presence
      : agent.service(serviceIdOf(instance), node);
  const foreign = instances.find(
    (each) => localOf(each) === undefined && each.checks?.some((held) => held.id === check),
  );
  if (foreign !== undefined && agent.checkOn(node, check) === undefined)
    throw heldElsewhere(serviceIdOf(foreign), node);
  for (const instance of instances)
    if (check !== '') await localOf(instance)?.removeCheck(check);
    else if (!(await agent.deregister(serviceIdOf(instance), node)))
      await client.registry.deregister(instance.service, instance.id);
  if (id === '' && check === '' && instances.length > 0) await waitBriefly(sessions.destroyOn(node));
  return DONE;
}

function heldElsewhere(id: string, node: string): ConsulError {
  return new ConsulError(
    409,
    `another agent holds the checks of ${JSON.stringify(id)} on ${JSON.stringify(node)}: send this request to the agent that registered it`,
  );
}
