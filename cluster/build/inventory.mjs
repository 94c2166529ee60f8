/** Lists the third-party code in the bundle: its licence texts, and a software bill of materials (SBOM). */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const PACKAGE_PATH = /.*\/node_modules\/(?:@[^/]+\/)?[^/]+/;

/** Writes LICENSES.txt and sbom.cdx.json into `target`, for the packages that these modules belong to. */
export function writeInventory(root, target, modules) {
  const paths = new Set(modules.flatMap((id) => PACKAGE_PATH.exec(id.replaceAll('\\', '/'))?.[0] ?? []));
  // npm may install one version at several paths.
  const packages = [...new Map([...paths].map(readPackage).map((each) => [each.purl, each])).values()];
  packages.sort((one, other) => (one.purl < other.purl ? -1 : 1));
  writeFileSync(join(target, 'LICENSES.txt'), packages.map(licenceText).join('\n----\n\n'));
  const sbom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: componentOf(readPackage(root)) },
    components: packages.map(componentOf),
  };
  writeFileSync(join(target, 'sbom.cdx.json'), `${JSON.stringify(sbom, undefined, 2)}\n`);
}

function readPackage(path) {
  const { name, version, license } = JSON.parse(readFileSync(join(path, 'package.json'), 'utf8'));
  return { path, name, version, license, purl: `pkg:npm/${name.replace('@', '%40')}@${version}` };
}

function componentOf({ name, version, license, purl }) {
  return { type: 'library', 'bom-ref': purl, name, version, purl, licenses: [{ expression: license }] };
}

function licenceText({ path, name, version }) {
  // The packages of the AWS SDK share one licence, whose file some of them lack.
  const directory = name.startsWith('@aws-sdk/') ? join(path, '..', 'core') : path;
  const file = readdirSync(directory).find((each) => /^licen[cs]e/i.test(each));
  if (file === undefined) throw new Error(`${name} has no licence file`);
  return `${name} ${version}\n\n${readFileSync(join(directory, file), 'utf8').trim()}\n`;
}
