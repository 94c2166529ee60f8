import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import { tryOr } from '../../lib/base/try-or.ts';
import { loadNativeCrc32 } from '../../lib/codec/native-crc32.ts';
import { replaceFile } from '../../lib/files/atomic-file.ts';
import { diskError, systemCode } from '../../lib/files/disk-error.ts';
import { makeDirectory } from '../../lib/files/persist-file.ts';

const crc32 = loadNativeCrc32();

/** The cluster and the node that a data directory belongs to. */
export interface Identity {
  readonly clusterId: string;
  readonly nodeId: NodeId;
  /** `host:port` at which the other nodes reach this node, as of its last start; empty if it was never stored. */
  readonly address: string;
  /** Random id, generated when the directory is created. A node that lost its directory returns with a new incarnation. */
  readonly incarnation: string;
  /**
   * Incarnation (data directory id) of each other node, from the first handshake. Undefined until all are known. Only
   * then may this node vote.
   */
  readonly peers: ReadonlyMap<NodeId, string> | undefined;
  /** How this node joined a running cluster; undefined for a founding member. */
  readonly joined: Joining | undefined;
  /** Whether the cluster has removed this node. A removed node never takes part in anything again. */
  readonly removed: boolean;
  /** Whether the node starts a new cluster at its next start, with the old cluster's records but without its members. */
  readonly beginsAlone?: boolean;
  /** With `beginsAlone`: the old cluster, and the time of the state that the new one starts from, in ms since the Unix epoch. */
  readonly parent?: { readonly clusterId: string; readonly wallMs: number };
  /** Whether the node that last used this directory served every host while authentication was off. */
  readonly wasOpen?: boolean;
}

/** Data of a node that joined a running cluster. */
export interface Joining {
  /** Members at the time of joining. The node finds the cluster through them until its log names the members. */
  readonly members: readonly { readonly id: NodeId; readonly address: string }[];
  /**
   * Whether the log is yet to be created. Once this is false, a missing log means that votes and acknowledged entries
   * were lost.
   */
  readonly isNew: boolean;
  /** Whether the node asks for promotion to voter as soon as it has caught up. */
  readonly wantsVote: boolean;
  /** The member that this node replaces when it becomes a voter; undefined if it replaces none. */
  readonly replaces: NodeId | undefined;
}

/** Fields of the identity file, without its checksum. */
interface StoredIdentity {
  readonly version: number;
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly address?: string;
  readonly incarnation: string;
  readonly formed: boolean;
  readonly peers: Readonly<Record<string, string>>;
  readonly joined?: Joining;
  readonly removed?: boolean;
  readonly beginsAlone?: true;
  readonly parent?: Identity['parent'];
  /** The opposite of `Identity.wasOpen`. */
  readonly checksCallers?: true;
}

const NAME = 'identity.json';
/**
 * Backup of the identity file, so that localized corruption cannot destroy the identity. It is written first, so it is
 * never older than the original.
 */
const COPY_NAME = 'identity.copy.json';
/** Names of the files that hold the identity, in the order in which they are written. */
export const IDENTITY_FILES: readonly string[] = [COPY_NAME, NAME];
/** Current format version of the identity file. Format 1 had no `address`, `joined` and `removed`. */
const VERSION = 2;
const INCARNATION_BYTES = 16;

/** Generates an incarnation: the random, globally unique id of a data directory. */
export function generateIncarnation(): string {
  return randomBytes(INCARNATION_BYTES).toString('hex');
}

/**
 * Reads the identity of a directory. Undefined only if the directory has none. If one of the two files is missing or
 * corrupt, it is repaired from the other.
 *
 * @throws StoreError DIRECTORY_MISMATCH if no valid file is left, or a later release wrote it; DISK_FULL, DISK_FAILED
 */
export async function readIdentity(directory: string): Promise<Identity | undefined> {
  const path = join(directory, NAME);
  const text = await readText(path);
  const copy = await readText(join(directory, COPY_NAME));
  if (text === undefined && copy === undefined) return undefined;
  try {
    const sound = parseIdentity(path, text ?? '');
    if (copy !== text) await writeIdentity(directory, sound);
    return sound;
  } catch (error) {
    const identity =
      copy === undefined
        ? undefined
        : tryOr(() => parseIdentity(join(directory, COPY_NAME), copy), undefined);
    if (identity === undefined) throw error;
    await writeIdentity(directory, identity);
    return identity;
  }
}

async function readText(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8');
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return undefined;
    throw diskError(error, `reading ${path}`);
  }
}

/**
 * Stores an identity, and creates the directory if it is missing. A crash leaves either the whole old identity or the
 * whole new one. It is durable when the promise resolves.
 *
 * @throws StoreError DISK_FULL, DISK_FAILED
 */
export async function writeIdentity(directory: string, identity: Identity): Promise<void> {
  const path = join(directory, NAME);
  const { clusterId, nodeId, address, incarnation, joined, removed } = identity;
  const formed = identity.peers !== undefined;
  const peers = Object.fromEntries(identity.peers ?? []);
  const body: StoredIdentity = {
    version: VERSION,
    clusterId,
    nodeId,
    address,
    incarnation,
    formed,
    peers,
    ...(joined === undefined ? {} : { joined }),
    removed,
    ...(identity.beginsAlone === true ? { beginsAlone: true, parent: identity.parent } : {}),
    ...(identity.wasOpen === true ? {} : { checksCallers: true }),
  };
  const checksum = crc32(JSON.stringify(body));
  try {
    makeDirectory(directory, 0o700);
    const text = `${JSON.stringify({ ...body, checksum }, undefined, 2)}\n`;
    for (const name of IDENTITY_FILES) await replaceFile(join(directory, name), text);
  } catch (error) {
    throw diskError(error, `writing ${path}`);
  }
}

/**
 * Checks that a directory belongs to this cluster and this node.
 *
 * @throws StoreError DIRECTORY_MISMATCH if it belongs to another cluster or node
 */
export function checkIdentity(directory: string, stored: Identity, clusterId: string, nodeId: NodeId): void {
  if (stored.clusterId !== clusterId) {
    throw mismatch(directory, `it belongs to cluster ${stored.clusterId}, not ${clusterId}`);
  }
  if (stored.nodeId !== nodeId)
    throw mismatch(directory, `it belongs to node ${stored.nodeId}, not ${nodeId}`);
}

function parseIdentity(path: string, text: string): Identity {
  let fields: Record<string, unknown>;
  try {
    fields = Object(JSON.parse(text)) as Record<string, unknown>;
  } catch (error) {
    throw mismatch(path, 'it is damaged: invalid JSON', error);
  }
  const { checksum, ...body } = fields;
  const version = body['version'];
  // Check the version before the checksum: only the newer release knows how to verify its format.
  if (typeof version === 'number' && version > VERSION) {
    throw mismatch(path, `format ${version} is from a newer release; this one supports up to ${VERSION}`);
  }
  if ((version !== VERSION && version !== 1) || checksum !== crc32(JSON.stringify(body))) {
    throw mismatch(path, 'it is damaged: the checksum does not match');
  }
  // The checksum matches, so these are the fields that `writeIdentity` wrote.
  const sound = body as unknown as StoredIdentity;
  const { clusterId, nodeId, address = '', incarnation, formed, joined, removed = false } = sound;
  const peers = new Map(Object.entries(sound.peers).map(([id, peer]) => [Number(id), peer]));
  return {
    clusterId,
    nodeId,
    address,
    incarnation,
    peers: formed ? peers : undefined,
    joined: joined && { ...joined, replaces: joined.replaces },
    removed,
    ...(sound.beginsAlone === true ? { beginsAlone: true } : {}),
    ...(sound.parent !== undefined && { parent: sound.parent }),
    ...(sound.checksCallers !== true && { wasOpen: true }),
  };
}

function mismatch(path: string, what: string, cause?: unknown): StoreError {
  return new StoreError('DIRECTORY_MISMATCH', `${path}: ${what}`, { cause });
}

/** Exists while a backup is being restored into a data directory, which has no identity until then. */
export const RESTORING_FILE = 'restoring';
