import { toKey } from '../../../client/bytes.ts';
import { errorMessage } from '../../../lib/base/errors.ts';
import { isObject, isRecord } from '../../../lib/base/is-object.ts';
import { readService } from '../agent/service-definition.ts';
import { type CheckDefinition, readCheck } from '../checks/check-definition.ts';
import { inLowerCase, parseConsulJson } from '../http/consul-request.ts';
import { bytesIn, type LowerFields, listIn, numberIn, objectIn, textIn } from '../http/lower-fields.ts';
import { requireKey } from './internal-keys.ts';
import { readFlags } from './key-json.ts';
import { readHcl } from './read-hcl.ts';

export interface ExportedKey {
  readonly key: string;
  readonly value: Uint8Array;
  readonly flags: string;
}

/** A request that registers a service or a check. */
export interface AgentRequest {
  readonly path: string;
  readonly body: object;
  /** Such as `the service "web"`. */
  readonly what: string;
  readonly checks: readonly CheckDefinition[];
}

/** Keys, and requests that register services. */
export interface ConsulExport {
  readonly keys: readonly ExportedKey[];
  readonly services: readonly AgentRequest[];
}

/**
 * Parses the output of `consul kv export`, a saved response about keys or services, or a service definition file of a
 * Consul agent.
 *
 * @throws Error if the text is none of these, or has an item that no agent would accept
 */
export function readExport(text: string): ConsulExport {
  const json = JSON_BEGINS.test(text) ? parseJson(text) : readHcl(text);
  const definitions = definitionsIn(json);
  if (definitions !== undefined) return { keys: [], services: definitions };
  const items = Array.isArray(json) ? json.map(fieldsOf) : servicesOf(fieldsOf(json));
  const keys = items.filter((item) => 'key' in item).map(keyOf);
  const services = items
    .filter((item) => !('key' in item) && !isServer(item))
    .map((item) => catalogRequest(registrationOf(item)));
  return { keys, services };
}

/**
 * Detects JSON, even after leading comments. Such a file is invalid, but should get a JSON error rather than an HCL error.
 */
const JSON_BEGINS = /^(?:\s|(?:\/\/|#).*\n)*[[{]/;

/** @throws SyntaxError that names the line, if it is known */
function parseJson(text: string): unknown {
  try {
    return parseConsulJson(text);
  } catch (error) {
    const { message } = error as SyntaxError;
    const [, position] = / at position (\d+)/.exec(message) ?? [];
    if (position === undefined) throw error;
    const line = text.slice(0, Number(position)).split('\n').length;
    throw new SyntaxError(`line ${line}: ${message}`, { cause: error });
  }
}

/** Extracts the services and checks from an agent's configuration file; undefined for any other file. */
function definitionsIn(json: unknown): readonly AgentRequest[] | undefined {
  if (Array.isArray(json)) return undefined;
  const fields = fieldsOf(json);
  if ('node' in fields || !DEFINED.some((name) => name in fields)) return undefined;
  const all = (name: string): readonly LowerFields[] => [fields[name] ?? []].flat().map(fieldsOf);
  const services = [...all('service'), ...all('services')].map((service) => {
    // In HCL, a block is one item of a list, and so is each of several blocks.
    const checks = [service['check'] ?? [], service['checks'] ?? []].flat().map(fieldsOf);
    const body = {
      ...service,
      check: undefined,
      checks: checks.filter((each) => Object.keys(each).length > 0),
    };
    return checked('service', body, '/v1/agent/service/register', () => readService(body, '').checks);
  });
  const checks = [...all('check'), ...all('checks')].map((body) =>
    checked('check', body, '/v1/agent/check/register', () => {
      if (textIn(body, 'name') === '') throw new TypeError('Missing check name');
      return [readCheck(body, '')];
    }),
  );
  return [...services, ...checks];
}

function catalogRequest(body: object): AgentRequest {
  const fields = fieldsOf(body);
  const service = objectIn(fields, 'service');
  const request = checked('service', service, '/v1/catalog/register', () => {
    if (textIn(fields, 'node') === '' || textIn(fields, 'address') === '')
      throw new TypeError('Must provide node and address');
    return readService({ ...service, check: {}, checks: [] }, '').checks;
  });
  return { ...request, body };
}

/** Passes an item through the agent's own parser, so that the import fails before its first write. */
function checked(
  kind: string,
  body: LowerFields,
  path: string,
  parse: () => readonly CheckDefinition[],
): AgentRequest {
  const what = `the ${kind} ${JSON.stringify(body['id'] ?? body['name'] ?? body['service'] ?? '')}`;
  try {
    return { path, body, what, checks: parse() };
  } catch (cause) {
    throw new TypeError(`${what}: ${errorMessage(cause)}`, { cause });
  }
}

const DEFINED: readonly string[] = ['service', 'services', 'check', 'checks'];

function fieldsOf(item: unknown): LowerFields {
  if (isRecord(item)) return inLowerCase(item);
  throw new TypeError('it is neither a KV export nor a response that lists services');
}

/** Extracts the services from a Consul response about one host. Its `Services` field is either an object or a list. */
function servicesOf(response: LowerFields): readonly LowerFields[] {
  const node = objectIn(response, 'node');
  const { services } = response;
  if (!isObject(services) || textIn(node, 'node') === '')
    throw new TypeError('it is neither a KV export nor a response that lists services');
  const list = Array.isArray(services) ? listIn(response, 'services') : Object.values(services).map(fieldsOf);
  return list.map((service) => ({ node, service }));
}

function keyOf(item: LowerFields): ExportedKey {
  if ('created' in item) throw new TypeError('its keys are not those of Consul');
  const flags = readFlags(textIn(item, 'flags') || '0');
  if (flags === undefined) throw new TypeError('flags must be a 64-bit integer');
  const key = requireKey(textIn(item, 'key'));
  toKey(key);
  return { key, value: bytesIn(item, 'value'), flags };
}

/** Whether an item is Consul's own `consul` service, which the import skips because Kvorum does not need it. */
function isServer({ servicename, service }: LowerFields): boolean {
  const name = isObject(service) ? service['service'] : servicename;
  return name === 'consul';
}

/** Builds the request that registers an exported service. The export does not contain its checks. */
function registrationOf(item: LowerFields): object {
  const { node, service } = item;
  if (isObject(node)) {
    return { Node: textIn(node, 'node'), Address: textIn(node, 'address'), Service: service };
  }
  const name = textIn(item, 'servicename');
  if (name === '') throw new TypeError('an item is neither a key nor a service');
  return {
    Node: textIn(item, 'node'),
    Address: textIn(item, 'address'),
    Service: {
      ID: textIn(item, 'serviceid') || name,
      Service: name,
      Address: textIn(item, 'serviceaddress'),
      Port: numberIn(item, 'serviceport'),
      Tags: item['servicetags'] ?? [],
      Meta: item['servicemeta'] ?? {},
      Weights: item['serviceweights'] ?? {},
    },
  };
}
