/** Runs `install.sh` and the default ports on a host with its own `/etc`, users and network. */

import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { ROOT } from '../../manual/pages.ts';

/** The user `kvorum` reaches Node.js and the clone through mounts, since they may be in a private home directory. */
const SET_UP = `mkdir layers clone; touch bin/node; mount -t tmpfs tmpfs layers; mkdir layers/upper layers/work
mount -t overlay overlay -o lowerdir=/etc,upperdir=layers/upper,workdir=layers/work /etc
mount -t tmpfs -o mode=755 tmpfs /var; mount --bind "$CLONE" clone; mount --bind "$NODE" bin/node
ip link set lo up`;
const ADD_ADDRESS = 'ip address add 10.0.0.1/32 dev lo';
const INIT = `kvorum init --hosts 10.0.0.1,10.0.0.2 --names '' --backups /mnt/backups --no-shop >/dev/null 2>&1
cd kvorum-site; chmod 700 .
state() { find /etc/kvorum* /etc/xdg /etc/systemd /etc/passwd /etc/group -type f -exec md5sum {} + 2>/dev/null | sort; }
refused() { before=$(state); if sh install.sh "$@"; then exit 1; fi; test "$(state)" = "$before"; }
gateway() { sed -i "s|^gateway:|&\\n  $1|" kvorum.yaml; }`;

const FAULTS = [
  {
    name: 'a key that only root can read',
    error: 'EACCES',
    change:
      "install -m 600 ca-key.pem /etc/site.pem; gateway 'tls-cert: /etc/site.pem'; gateway 'tls-key: /etc/site.pem'",
  },
  {
    name: "a data directory of root's",
    error: 'cannot write to /var',
    change: "sed -i 's|^dir: .*|dir: /var/data|' kvorum.yaml",
  },
  {
    name: "another CA's key",
    error: 'matches no certificate',
    change: '(cd ..; kvorum cert ca; cp ca-key.pem kvorum-site)',
  },
];

test.for(FAULTS)(
  '`install.sh` changes nothing for $name, with or without its address',
  ({ change, error }) => {
    const output = runOnHost(`${INIT}
    cp -a . ../good; ${change}
    refused
    ${ADD_ADDRESS}; sh ../good/install.sh
    refused`);
    expect(output.split('Nothing was installed').map((part) => part.includes(error))).toEqual([
      true,
      true,
      false,
    ]);
  },
);

test("a host without its address needs no other host's files once it is named", () => {
  const output = runOnHost(`${INIT}
    sh install.sh
    gateway 'on: [10.0.0.2]'; gateway 'tls-cert: /etc/site.pem'; gateway 'tls-key: /etc/site.pem'
    refused
    refused --host 10.0.0.2
    sh install.sh --host 10.0.0.1; cmp kvorum.yaml /etc/kvorum/kvorum.yaml`);
  expect(output).toContain('unless --host names one');
});

test("`install.sh` accepts and keeps the operator's files in /etc/kvorum", () => {
  const output = runOnHost(`${INIT}
    sh install.sh
    install -m 600 -o kvorum ca-key.pem /etc/kvorum/site.pem; install -d -o kvorum /etc/kvorum/data
    gateway 'tls-cert: site.pem'; gateway 'tls-key: /etc/kvorum/site.pem'; sed -i 's|^dir: .*|dir: data|' kvorum.yaml
    sh install.sh
    echo /etc/kvorum* $(ls -F /etc/kvorum)`);
  expect(output).toContain(
    '/etc/kvorum ca-key.pem ca.pem data/ kvorum.yaml operator.password secrets.env site.pem\n',
  );
});

test('`install.sh` checks and installs the files that the configuration names', async () => {
  const identity = await generateX25519Identity();
  const output = runOnHost(`${INIT}
    ${ADD_ADDRESS}; sed -i 's|^backups:|&\\n  recipients-file: age/my keys.txt|' kvorum.yaml
    sh install.sh || echo "status $?"
    mkdir age; echo ${identity} >'age/my keys.txt'
    sh install.sh || echo "status $?"
    echo ${await identityToRecipient(identity)} >'age/my keys.txt'
    sh install.sh
    stat -c '%U %a' '/etc/kvorum/age/my keys.txt'`);
  expect(output).toMatch(/my keys\.txt.*status 2.*is a private key.*status 2.*kvorum 600/s);
});

test('`status` omits default endpoints that are no members, but not named ones', () => {
  const output = runOnHost(`kvorum node --dir node --hosts 127.0.0.1 2>/dev/null &
    kvorum put a 1 --timeout 1m --json >/dev/null
    kvorum status --json
    kvorum status --json --endpoints 127.0.0.1:7401,127.0.0.1:7402`);
  expect(
    output
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).nodes.length),
  ).toEqual([1, 2]);
});

test.for(['10.0.0.1:7500', '[::1]:7500', '0.0.0.0:7500', '[::]:7500'])(
  'the health check finds a node at %s',
  (listen) => {
    const output = runOnHost(`${ADD_ADDRESS}; export KVORUM_LISTEN_FILE=listen-address
    kvorum node --dir node --hosts 10.0.0.1 --listen '${listen}' --trusted-network 2>/dev/null &
    until [ -e listen-address ]; do sleep 0.1; done
    node clone/cluster/deploy/healthy.mjs; echo healthy`);
    expect(output).toBe('healthy\n');
  },
);

/** Runs a script that must succeed, and returns all that it prints. Its processes exit with it. */
function runOnHost(script: string): string {
  const cwd = temporaryDirectory();
  chmodSync(cwd, 0o755);
  mkdirSync(join(cwd, 'bin'));
  writeFileSync(join(cwd, 'bin/kvorum'), `#!/bin/sh\nexec node ${cwd}/clone/dist/package/kvorum.js "$@"\n`, {
    mode: 0o755,
  });
  const PATH = `${cwd}/bin:/usr/sbin:/usr/bin:/sbin:/bin`;
  // Offline, systemctl only changes files.
  const env = { PATH, HOME: cwd, CLONE: ROOT, NODE: process.execPath, SYSTEMD_OFFLINE: '1' };
  const namespaces = ['--mount', '--net', '--pid', '--kill-child', '--mount-proc'];
  const { status, stdout } = spawnSync(
    'unshare',
    [...namespaces, 'sh', '-ec', `exec 2>&1\n${SET_UP}\n${script}`],
    { cwd, env, encoding: 'utf8', timeout: 300_000, killSignal: 'SIGKILL' },
  );
  if (status !== 0) throw new Error(`status ${status}: ${stdout}`);
  return stdout;
}
