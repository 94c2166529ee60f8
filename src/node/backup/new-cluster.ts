import { randomBytes } from 'node:crypto';
import { MEMBERS_KEY, VERSION_KEY } from '../../core/machine/framework/root-records.ts';
import { SECRET_BYTES } from '../../core/machine/store/auth/auth-limits.ts';
import type { AuthMode } from '../../core/machine/store/auth/auth-types.ts';
import { decodeConfiguration, encodeConfiguration } from '../../core/raft/configuration-codec.ts';
import { type Configuration, idForNewCluster } from '../../core/raft/configuration.ts';
import { sizeOf } from '../../core/records/size-of.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import { TRUST_STORE_KEYS } from '../../lib/base/gateway-store-keys.ts';
import { PROTOCOL_VERSION } from '../../lib/base/version.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import { onlyMember } from '../disk/force-new-cluster.ts';
import { newClusterId } from '../disk/recover-directory.ts';
import { generateIncarnation, type Identity } from '../storage/identity.ts';
import type { BackupHeader, BackupRecord } from './backup-file.ts';

const TRUSTS: ReadonlySet<string> = new Set([
  ...TRUST_STORE_KEYS.map((key) => `kv/${key}`),
  'kvorum-auth/earlier-secrets',
]);

/**
 * Whether a restore omits this record, because it ties the old cluster to processes that may still be running. Omitting
 * these records ensures that a restore drill sends nothing to production:
 * - Registry: instances register again with the cluster that they use.
 * - Sessions: no client can continue its session in another cluster.
 * - Gateway keys, by which services trust a gateway: gateways generate new keys, or bring their own.
 * - Earlier secrets, which let a node look up the old cluster's members.
 * - Maintenance modes, since the new node may have the id of an old member.
 */
const isLeftOut = ({ key }: BackupRecord): boolean =>
  key.startsWith('registry/') ||
  key.startsWith('sessions/') ||
  key.startsWith('kvorum-hold/') ||
  TRUSTS.has(key);

/** Id of the restored cluster's first node, unless a removed member of the old cluster had this id. */
const DEFAULT_NODE_ID: NodeId = 1;

/** A new single-node cluster, restored from the records of a backup. */
export class NewCluster {
  /** The authentication mode in the records so far. */
  authMode: AuthMode = 'off';
  readonly #incarnation: string = generateIncarnation();
  #nodeId: NodeId = DEFAULT_NODE_ID;

  /**
   * Converts one part of the backup to the node's initial records.
   *
   * @throws StoreError VERSION_UNSUPPORTED if a later release made the backup; BACKUP_CORRUPT
   */
  recordsFrom(part: readonly BackupRecord[]): readonly BackupRecord[] {
    return part.flatMap((record) => {
      if (isLeftOut(record)) return [];
      if (record.key === VERSION_KEY) checkVersion(msgpackCodec.decode(record.encoded));
      if (record.key === 'kvorum-auth/mode') this.authMode = msgpackCodec.decode(record.encoded) as AuthMode;
      // With the same secret, this cluster's operator token and logins would be valid in the old one.
      if (record.key === 'kvorum-auth/secret')
        return [{ ...record, encoded: msgpackCodec.encode(randomBytes(SECRET_BYTES)) }];
      return [record.key === MEMBERS_KEY ? this.#withoutMembers(record) : record];
    });
  }

  /** Returns the node's identity. Call this after all records have passed through `recordsFrom`. */
  identity({ clusterId, takenMs }: BackupHeader): Identity {
    return {
      clusterId: newClusterId(clusterId),
      nodeId: this.#nodeId,
      address: '',
      incarnation: this.#incarnation,
      peers: new Map(),
      joined: undefined,
      removed: false,
      beginsAlone: true,
      parent: { clusterId, wallMs: takenMs },
    };
  }

  /**
   * Replaces the old members with this node alone. Otherwise it would connect to them until its first entry is committed.
   */
  #withoutMembers({ key, encoded }: BackupRecord): BackupRecord {
    const old = readMembers(encoded);
    this.#nodeId = idForNewCluster(old, DEFAULT_NODE_ID);
    const members = encodeConfiguration(
      onlyMember({ nodeId: this.#nodeId, incarnation: this.#incarnation }, '', old),
    );
    return { key, encoded: msgpackCodec.encode(members), bytes: sizeOf(members) };
  }
}

function readMembers(encoded: Uint8Array): Configuration {
  try {
    return decodeConfiguration(msgpackCodec.decode(encoded) as Uint8Array);
  } catch (cause) {
    throw new StoreError('BACKUP_CORRUPT', 'the backup cannot be used: it does not name its members', {
      cause,
    });
  }
}

function checkVersion(version: unknown): void {
  if (typeof version !== 'number' || version <= PROTOCOL_VERSION) return;
  const message =
    `the backup has cluster version ${version}, and this release supports only up to ${PROTOCOL_VERSION}: use ` +
    'the release of that cluster, or a newer one';
  throw new StoreError('VERSION_UNSUPPORTED', message);
}
