import { splitList } from '../../lib/text/split-list.ts';
import type { LaunchOptions } from './launch-options.ts';
import { addressFrom } from './settings.ts';

const LOOPBACK_ADDRESS = /^(localhost|127\.[\d.]+|\[::1\]):\d+$/i;

/**
 * Returns a warning if this node has a loopback address but its options list nodes on other hosts, which cannot reach
 * that address. This happens when `--port` is given without `--address`.
 */
export function loopbackWarning(options: LaunchOptions): string | undefined {
  const { port, members = [], join = '' } = options;
  const address = addressFrom(options);
  if (address === undefined || !LOOPBACK_ADDRESS.test(address)) return undefined;
  const endpoints = splitList(join).map((endpoint) => endpoint.replace(/^\w+:\/\//, ''));
  const other = [...members.map((member) => member.address), ...endpoints].find(
    (each) => !LOOPBACK_ADDRESS.test(each),
  );
  if (other === undefined) return undefined;
  return (
    `nodes on other hosts, such as ${other}, cannot reach this node at ${address}: start it with --address ` +
    `HOST:${port ?? 'PORT'}`
  );
}
