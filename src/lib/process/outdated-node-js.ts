/** The oldest supported major version, as in `engines` of package.json. */
const NODE_MAJOR_MIN = 26;

/**
 * Returns an error message if this process runs on an unsupported version of Node.js, and otherwise undefined.
 * The command line calls this before it loads code that such a version cannot parse, so this module has no imports.
 */
export function describeOutdatedNodeJs(): string | undefined {
  const { node, bun, deno } = process.versions;
  // The version of Node.js that Bun and Deno report says nothing about their JavaScript features.
  if (bun !== undefined || deno !== undefined) return undefined;
  if (Number.parseInt(node, 10) >= NODE_MAJOR_MIN) return undefined;
  return `Kvorum needs Node.js ${NODE_MAJOR_MIN} or later, but this is Node.js ${node}`;
}
