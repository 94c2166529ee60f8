import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { isObject } from '../src/lib/base/is-object.ts';
import { removeFileSync } from '../src/lib/files/persist-file.ts';
import { damaged, readJson, readText, writeJson, writeText } from './json-file.ts';

const VERSION = 1;
const KEY_BYTES = 32;
const PASSWORD_BYTES = 10;
/** File mode of a secret: only the user who runs the cluster may read it. */
const SECRET_MODE = 0o600;

export interface ShopProcessEntry {
  /** Name such as `shop-1`, or `gateway-1` for the gateway in front of the shop processes. */
  readonly name: string;
  readonly port: number;
  /** Port of a gateway's dashboard and metrics. Absent until the gateway has started with one. */
  readonly metricsPort?: number;
}

export interface ShopFile {
  readonly version: number;
  /** The processes that serve the shop, and its gateway. Empty if the cluster runs without a shop. */
  readonly processes: readonly ShopProcessEntry[];
  /** Progress of seeding the shop with its first admin and products. Undefined until a start has checked the shop. */
  readonly firstContent?: 'begun' | 'done';
}

/**
 * The shop's files in the directory of a local cluster. The cluster file does not mention them:
 *
 *     shop.json               the processes and their ports
 *     shop.key                key that authenticates a request as coming from staff
 *     shop.password           the first admin's password, until a start has shown it
 *     shop-1/process.json     the process that was last started as `shop-1`
 *     shop-1/shop.log         everything that `shop-1` has printed
 *     gateway-1/…             the same for the gateway, plus its last configuration
 */
export class ShopDirectory {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /** Reads the shop of this directory; undefined if there is none yet. Throws `directory-damaged`. */
  read(): ShopFile | undefined {
    const found = readJson(this.#shopPath);
    if (found === undefined || isShopFile(found)) return found;
    throw damaged(`${this.#shopPath} is not a shop file of version ${VERSION}`);
  }

  write(contents: Omit<ShopFile, 'version'>): ShopFile {
    const file = { version: VERSION, ...contents };
    writeJson(this.#shopPath, file);
    return file;
  }

  /** Returns the shop's staff key, generating it on the first call. */
  key(): string {
    return readOrCreateSecret(this.keyPath, KEY_BYTES);
  }

  /** Returns the first admin's password, generating it on the first call. */
  adminPassword(): string {
    return readOrCreateSecret(this.#passwordPath, PASSWORD_BYTES);
  }

  forgetAdminPassword(): void {
    removeFileSync(this.#passwordPath);
  }

  get #passwordPath(): string {
    return join(this.path, 'shop.password');
  }

  get keyPath(): string {
    return join(this.path, 'shop.key');
  }

  processPath(name: string): string {
    return join(this.path, name, 'process.json');
  }

  logPath(name: string): string {
    return join(this.path, name, `${name.replace(/-\d+$/, '')}.log`);
  }

  get #shopPath(): string {
    return join(this.path, 'shop.json');
  }
}

function readOrCreateSecret(path: string, bytes: number): string {
  const known = readText(path)?.trim();
  if (known !== undefined && known !== '') return known;
  const secret = randomBytes(bytes).toString('hex');
  writeText(path, `${secret}\n`, SECRET_MODE);
  return secret;
}

function isShopFile(value: unknown): value is ShopFile {
  if (!isObject(value) || value['version'] !== VERSION) return false;
  const processes: unknown = value['processes'];
  return Array.isArray(processes) && processes.every(isShopProcessEntry);
}

function isShopProcessEntry(value: unknown): value is ShopProcessEntry {
  return (
    isObject(value) &&
    /^(?:shop|gateway)-\d+$/.test(String(value['name'])) &&
    Number.isInteger(value['port']) &&
    Number.isInteger(value['metricsPort'] ?? 0)
  );
}
