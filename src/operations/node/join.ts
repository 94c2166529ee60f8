import { type Client, connect } from '../../client/client.ts';
import { checkEndpoints } from '../../client/options.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { NO_TLS_ADVICE } from '../../lib/tls/join-token.ts';
import { parseAddress } from '../../node/address.ts';
import type { EventLog } from '../../node/event-log.ts';
import { checkPeerAccess } from '../../node/exposure.ts';
import { type Identity, readIdentity } from '../../node/storage/identity.ts';
import { type IssuedNodeCertificate, storeNodeCertificate } from '../../node/tls/issued-node-certificate.ts';
import type { MemberSlot } from '../../wire/admin-frames.ts';
import type { LaunchOptions } from './launch-options.ts';
import { requestSlot } from './request-slot.ts';
import { addressFrom } from './settings.ts';
import {
  accessAsNode,
  signNodeCertificate,
  issuesOwnCertificate,
  tlsFrom,
  TOKEN_ADVICE,
} from './tls-options.ts';

/**
 * Reads a node's identity from its data directory; returns undefined if there is none. With `--join`, a node without an
 * identity joins the cluster and gets one. A node with an identity ignores `--join`, so the flag may stay in a service file.
 *
 * @throws StoreError CONFIG_INVALID, DIRECTORY_MISMATCH, DIRECTORY_LOCKED, DISK_FULL, DISK_FAILED; or the code with which
 *   the cluster rejected the request
 */
export async function identityOf(options: LaunchOptions, log: EventLog): Promise<Identity | undefined> {
  const found = await readIdentity(options.dir);
  if (found !== undefined || options.join === undefined) return found;
  const address = addressFrom(options);
  if (address === undefined) {
    throw new StoreError(
      'CONFIG_INVALID',
      '--join needs --address or --port, so that the other nodes can reach this one',
    );
  }
  // The cluster would otherwise get a member that cannot start.
  const hasTls = options.tokenFile !== undefined || issuesOwnCertificate(options);
  checkPeerAccess({
    listen: parseAddress('listen', options.listen ?? address),
    tls: hasTls ? { mode: options.tls ?? 'require' } : tlsFrom(options),
    trustedNetwork: options.trustedNetwork,
  });
  return join(options, options.join, address, log);
}

async function join(
  options: LaunchOptions,
  endpoints: string,
  address: string,
  log: EventLog,
): Promise<Identity> {
  const { joinDirectory } = await import('../../node/peers/join-directory.ts');
  const {
    clusterId,
    dir,
    replace: replaces,
    learner = false,
    spare = false,
    joinTimeout: timeoutMs,
    tokenFile,
  } = options;
  const { acceptInvitation, firstCertificate } = await import('./invitation.ts');
  const invitation =
    tokenFile === undefined ? undefined : await acceptInvitation(tokenFile, endpoints, timeoutMs);
  checkEndpoints('join', endpoints);
  await using client = connect(endpoints, {
    name: 'kvorum node --join',
    operator: true,
    timeoutMs,
    ...(invitation ?? { tls: await accessAsNode(options) }),
  });
  log.info('joining', { endpoints, address, replaces });
  if (clusterId !== undefined && options.hosts === undefined) await requireCluster(client, clusterId);
  const wantsVote = !learner && !spare;
  return await joinDirectory({
    directory: dir,
    address,
    wantsVote,
    replaces,
    ask: async (incarnation) => {
      const slot = await requestSlot(client, { address, incarnation, wantsVote, replaces }, log).catch(
        invitation === undefined ? adviseToken : undefined,
      );
      const certificate =
        invitation === undefined
          ? await selfIssuedCertificate(options, slot, address)
          : await firstCertificate(invitation, incarnation, { endpoints, timeoutMs });
      if (certificate !== undefined) await storeNodeCertificate(dir, certificate);
      return slot;
    },
  });
}

/** Issues a new member's certificate locally with the CA key. Returns undefined if the member does not issue its own. */
async function selfIssuedCertificate(
  options: LaunchOptions,
  { id, clusterId }: Pick<MemberSlot, 'id' | 'clusterId'>,
  address: string,
): Promise<IssuedNodeCertificate | undefined> {
  const { tlsCa, caKey } = options;
  if (!issuesOwnCertificate(options) || tlsCa === undefined || caKey === undefined) return undefined;
  return signNodeCertificate({ tlsCa, caKey, clusterId, address }, id);
}

/** Rethrows the error, with advice on joining if the cluster requires certificates or permissions that the node lacks. */
function adviseToken(error: unknown): never {
  if (!(error instanceof StoreError) || !['NOT_ENCRYPTED', 'DENIED'].includes(error.code)) throw error;
  const advice = error.code === 'DENIED' ? `${TOKEN_ADVICE} ${NO_TLS_ADVICE}` : TOKEN_ADVICE;
  throw new StoreError(error.code, error.message, { advice, cause: error });
}

/**
 * Throws CLUSTER_MISMATCH if any endpoint belongs to another cluster. The client's `clusterId` option is not enough: it
 * silently ignores such an endpoint as long as another endpoint matches.
 */
async function requireCluster(client: Client, clusterId: string): Promise<void> {
  for (const report of await client.statusAll()) {
    if (!('status' in report) || report.status.clusterId === clusterId) continue;
    const { clusterId: found } = report.status;
    throw new StoreError(
      'CLUSTER_MISMATCH',
      `${report.endpoint} belongs to cluster ${JSON.stringify(found)}`,
    );
  }
}
