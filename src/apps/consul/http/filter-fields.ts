/**
 * Kind of a field that a filter may name:
 * - `value`: a string, number or boolean
 * - `texts`: a list of strings
 * - `names`: a map with user-defined keys
 * - an object, or a list of objects, with these fields
 */
export type FilterField = 'value' | 'texts' | 'names' | FilterFields;

export interface FilterFields {
  readonly [name: string]: FilterField;
}

function values(...names: readonly string[]): FilterFields {
  return Object.fromEntries(names.map((name) => [name, 'value']));
}

const WEIGHTS = values('Passing', 'Warning');

export const NODE_FIELDS: FilterFields = {
  ...values('ID', 'Node', 'Address', 'Datacenter', 'Partition', 'PeerName'),
  TaggedAddresses: 'names',
  Meta: 'names',
};

export const SERVICE_FIELDS: FilterFields = {
  ...values('ID', 'Service', 'Kind', 'Address', 'Port', 'SocketPath', 'EnableTagOverride', 'Datacenter'),
  ...values('Namespace', 'Partition', 'PeerName'),
  Tags: 'texts',
  TaggedAddresses: 'names',
  Meta: 'names',
  Weights: WEIGHTS,
  Proxy: 'names',
  Connect: 'names',
};

export const CHECK_FIELDS: FilterFields = {
  ...values('Node', 'CheckID', 'Name', 'Status', 'Notes', 'Output', 'ServiceID', 'ServiceName', 'Type'),
  ...values('Namespace', 'Partition', 'PeerName', 'Interval', 'Timeout', 'ExposedPort'),
  ServiceTags: 'texts',
};

/** Fields of an instance in `/v1/health/service`. */
export const HEALTH_FIELDS: FilterFields = {
  Node: NODE_FIELDS,
  Service: SERVICE_FIELDS,
  Checks: CHECK_FIELDS,
};

/** Fields of an instance in `/v1/catalog/service`. */
export const CATALOG_FIELDS: FilterFields = {
  ...values('ID', 'Node', 'Address', 'Datacenter', 'Namespace', 'Partition', 'PeerName'),
  ...values('ServiceKind', 'ServiceID', 'ServiceName', 'ServiceAddress', 'ServicePort', 'ServiceSocketPath'),
  ...values('ServiceEnableTagOverride'),
  TaggedAddresses: 'names',
  NodeMeta: 'names',
  ServiceTags: 'texts',
  ServiceTaggedAddresses: 'names',
  ServiceWeights: WEIGHTS,
  ServiceMeta: 'names',
  ServiceProxy: 'names',
  ServiceConnect: 'names',
};

export const EVENT_FIELDS: FilterFields = values(
  'ID',
  'Name',
  'NodeFilter',
  'ServiceFilter',
  'TagFilter',
  'Version',
  'LTime',
);

export const MEMBER_FIELDS: FilterFields = {
  ...values('Name', 'Addr', 'Port', 'Status'),
  ...values('ProtocolMin', 'ProtocolMax', 'ProtocolCur', 'DelegateMin', 'DelegateMax', 'DelegateCur'),
  Tags: 'names',
};
