import type { NumberedDiff } from '../../../lib/diff/numbered-diff.ts';

/** A key, or all keys with a common prefix. */
export interface KeyRow {
  /** The key or prefix, encoded for the page's URL. */
  readonly name: string;
  /** Whether the row stands for all keys with this prefix. */
  readonly isFolder: boolean;
  /** Revision of the key's last change. Like `version`, undefined for a folder. */
  readonly modRevision?: number;
  readonly version?: number;
  /** Start of the value. Undefined for a folder, and until the value has been read. */
  readonly value?: ShownValue;
  /** Set if the key, or every key of the folder, is deleted, and has a kept history. */
  readonly isDeleted?: true;
}

/** A value prepared for display, as text or in hex, and possibly truncated. */
export interface ShownValue {
  readonly form: 'text' | 'hex' | 'secret';
  readonly shown: string;
  readonly bytes: number;
  /** Whether `shown` is truncated. */
  readonly isCut: boolean;
}

export interface ShownEntry {
  readonly name: string;
  readonly value: ShownValue;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** Whether the key expires. */
  readonly expires: boolean;
  /** Remaining TTL in seconds, if known. */
  readonly leftSeconds?: number;
  readonly lease?: string;
}

export interface KeyChange {
  readonly revision: number;
  readonly kind: 'put' | 'deleted' | 'expired';
  /** Value of the key after a put. */
  readonly value?: ShownValue;
  /** Time of the change, in wall-clock ms since 1970. Like `user`, it is known only under a kept prefix. */
  readonly atMs?: number;
  readonly user?: string;
  /** Why the change was made, in its author's words. */
  readonly message?: string;
}

/** How a key differs from one revision to another. */
export interface KeyComparison {
  readonly effect: 'create' | 'change' | 'delete' | 'none';
  /** The diff of the whole values. */
  readonly diff: NumberedDiff;
}

/** A key at one revision. */
export interface KeyVersion {
  readonly revision: number;
  /** False if the key did not exist. */
  readonly value: ShownValue | false;
  /** From the revision `against` to this one; false if the history has no other. */
  readonly compared: (KeyComparison & { readonly against: number }) | false;
  /** What restoring this revision does to the current key. `expires` if a TTL or lease prevents that. */
  readonly restore: KeyComparison | 'expires';
}

export interface KeyHistory {
  /** Revision of the key's latest change; 0 if none is known. */
  readonly latest: number;
  /** One page of changes, newest first. */
  readonly changes: readonly KeyChange[];
  readonly hasOlder: boolean;
  /** The revision at which the history begins. */
  readonly oldestRevision: number;
  /** Whether the key is known to lie under no kept prefix. */
  readonly lacksRule: boolean;
  /** The version that the viewer has opened; false if there is none. */
  readonly opened: KeyVersion | 'unreadable' | false;
}

export interface KeysData {
  /** Encoded prefix whose keys are listed. */
  readonly prefix: string;
  readonly keys: readonly KeyRow[];
  /** Whether there are more keys than are listed. */
  readonly more: boolean;
  /** Whether the viewer may read some keys, but not list the prefix. */
  readonly isListDenied: boolean;
  /** The keys and prefixes that such a viewer may read. */
  readonly readable: readonly KeyRow[];
  /** Encoded name of the selected key; empty if none is selected. */
  readonly key: string;
  /** The selected key, or false if none is selected or it does not exist (JSON cannot carry `undefined`). */
  readonly entry: ShownEntry | false;
  /** History of the selected key; false if none is selected. */
  readonly history: KeyHistory | false;
}
