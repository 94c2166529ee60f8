import { existsSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import { dirFlag, quoteWord, shellWord } from '../../../../cluster/dir-flag.ts';
import type { LocalCluster } from '../../../../cluster/local-cluster.ts';
import { programPath } from '../../../../cluster/spawn-process.ts';
import { addressesIn, resolveTarget } from '../../../../src/client/target/resolve-target.ts';
import { exportCommand, forShell, powerShellString } from '../../../../src/lib/platform/shell.ts';
import { savedLogins } from '../../../connection/saved-logins.ts';
import { note } from '../../../output/output.ts';
import type { OpenShop } from './open-shop.ts';
import type { StartFlags } from './start-options.ts';

interface ExampleOrder {
  /** Address of the shop, such as `http://127.0.0.1:7404`. */
  readonly url: string;
  /** Path of the file that holds the shop's staff key. */
  readonly keyPath: string;
  /** SKU of the product to order. */
  readonly sku: string;
  /** Price of the product, in minor units such as cents. */
  readonly priceMinor: number;
  readonly currency: string;
}

/** Prints example commands for a cluster that is ready. */
export function printWhatToTry(cluster: LocalCluster, flags: StartFlags): void {
  printConsulHint(cluster);
  printEtcdHint(cluster);
  const terminal = flags.detach === true ? 'this or another terminal' : 'another terminal';
  note(`\nThe cluster is ready at ${cluster.endpoints.join(', ')}. Try it in ${terminal}:`);
  const kvorum = printTerminalSetup();
  if (!isDefaultCluster(cluster)) note(`  ${exportCommand('KVORUM_ENDPOINTS', cluster.endpoints.join(','))}`);
  // The printed commands have no `#` comments, because an interactive zsh would pass those on as arguments.
  note(`  ${kvorum} put greeting hi`);
  note(`  ${kvorum} get greeting`);
  // Windows PowerShell drops an empty argument.
  note(`  ${kvorum} watch ${forShell({ posix: "--prefix ''", powerShell: 'greeting' })}`);
  if (cluster.nodes.length > 1) note(`  ${kvorum} cluster kill leader${dirFlag(flags)}`);
  if (flags.shop !== true) note(`  ${kvorum} dashboard`);
  if (flags.detach === true) note(`  ${kvorum} cluster stop${dirFlag(flags)}`);
}

/** Prints the lines that a new terminal needs first, and returns the command that then runs this program. */
function printTerminalSetup(): string {
  note(`  ${forShell({ posix: 'cd', powerShell: 'cd -LiteralPath' })} ${quoteWord(process.cwd())}`);
  // In a clone of the repository, the build links `kvorum` into this directory.
  const bin = resolve(programPath(), '../../../node_modules/.bin');
  if (!['kvorum', 'kvorum.cmd'].some((name) => existsSync(resolve(bin, name)))) return 'npx kvorum';
  const entry = quoteWord(`${bin}${delimiter}`);
  note(
    `  ${forShell({ posix: `export PATH=${entry}"$PATH"`, powerShell: `$env:Path = ${entry} + $env:Path` })}`,
  );
  return 'kvorum';
}

/** Prints an example `etcdctl` command if the cluster serves the etcd API. */
export function printEtcdHint({ etcd }: LocalCluster): void {
  if (etcd.sidecars.living.length === 0) return;
  note('etcd clients can also connect:');
  note(`  etcdctl --endpoints=${etcd.urls.join(',')} put hello world`);
}

/** Prints the addresses of the Consul-compatible agent if it is running. */
export function printConsulHint({ agent }: LocalCluster): void {
  const { http, dns } = agent.ports ?? {};
  if (agent.process.state !== 'stopped' && http !== undefined)
    note(`Consul tools can discover services at http://127.0.0.1:${http}, and via DNS at 127.0.0.1:${dns}.`);
}

/** Whether both commands and `connect()` find this cluster without explicit endpoints. */
export function isDefaultCluster({ endpoints }: Pick<LocalCluster, 'endpoints'>): boolean {
  try {
    const targets = [resolveTarget({ env: {} }), resolveTarget({ env: {}, logins: savedLogins() })];
    return targets.every(
      (target) => target.refusal === undefined && addressesIn(target.endpoints)[0] === endpoints[0],
    );
  } catch {
    return false; // The working directory has a copy of another cluster.
  }
}

/** Prints the shop's URL and example requests. */
export function printShopHints({ shop }: LocalCluster, { product }: OpenShop): void {
  const url = shop.gatewayUrl ?? shop.urls[0] ?? '';
  const toTry = product === undefined ? '' : ' Register, log in, order and pay:';
  note(`\nThe shop is ready at ${url}.${toTry}`);
  const keyPath = resolve(shop.directory.keyPath);
  const linesOf = forShell({ posix: curlLines, powerShell: powerShellLines });
  const lines = product === undefined ? [] : linesOf({ url, keyPath, ...product });
  for (const line of lines) note(`  ${line}`);
  note(`The API documentation is at ${url}/docs.`);
}

/** Prints the dashboard's address and the credentials of a new admin, then records that the password was shown. */
export function printShopAccess({ shop }: LocalCluster, { admin }: OpenShop): void {
  if (shop.dashboardUrl !== undefined) note(`Nodes and services are shown at ${shop.dashboardUrl}.`);
  if (admin !== undefined)
    note(`The admin is ${admin.name}, with the password ${admin.password}. It is shown only this once.`);
  if (shop.firstContent !== 'done') shop.firstContent = 'done';
  shop.directory.forgetAdminPassword();
}

/**
 * Returns commands for sh, bash and zsh that register a user, log in, order a product and pay. They can be repeated,
 * because the user name contains a timestamp. Only staff may record a payment, so the last command uses the staff key.
 */
function curlLines({ url, keyPath, sku, priceMinor, currency }: ExampleOrder): readonly string[] {
  const order = { lines: [{ sku, quantity: 1 }] };
  const amount = { amountMinor: priceMinor, currency };
  return [
    `shop=${url}/v1 name=ada$(date +%s) key=$(cat ${shellWord(keyPath)})`,
    `curl $shop/users -d '{"name":"'$name'","email":"'$name'@example.org","password":"correct horse"}'`,
    `token=$(curl -s -H 'Accept: text/plain' $shop/sessions -d '{"name":"'$name'","password":"correct horse"}')`,
    `order=$(curl -s -H 'Accept: text/plain' -H "Authorization: Bearer $token" "$shop/orders?checkout=true" \\`,
    `  -d ${shellWord(JSON.stringify(order))})`,
    `curl -H "Authorization: Bearer $key" -H "Idempotency-Key: $order" $shop/orders/$order/payments \\`,
    `  -d '{"provider":"bank","reference":"'$order'","state":"captured","amount":${JSON.stringify(amount)}}'`,
  ];
}

/** The requests of `curlLines` for PowerShell, whose versions differ in how they pass quotes to `curl`. */
function powerShellLines({ url, keyPath, sku, priceMinor, currency }: ExampleOrder): readonly string[] {
  const amount = `@{ amountMinor = ${priceMinor}; currency = '${currency}' }`;
  return [
    `$shop = '${url}/v1'; $name = "ada$(Get-Random)"; $key = Get-Content -LiteralPath ${powerShellString(keyPath)}`,
    `function post($path, $body, $headers = @{}) { irm "$shop/$path" -Method Post -Headers $headers -ContentType 'application/json; charset=utf-8' -Body (ConvertTo-Json $body) }`,
    `post users @{ name = $name; email = "$name@example.org"; password = 'correct horse' }`,
    `$token = (post sessions @{ name = $name; password = 'correct horse' }).token`,
    `$order = (post 'orders?checkout=true' @{ lines = @(@{ sku = ${powerShellString(sku)}; quantity = 1 }) } @{ Authorization = "Bearer $token" }).id`,
    `$payment = @{ provider = 'bank'; reference = "$order"; state = 'captured'; amount = ${amount} }`,
    `post "orders/$order/payments" $payment @{ Authorization = "Bearer $key"; 'Idempotency-Key' = "$order" }`,
  ];
}
