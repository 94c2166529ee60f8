/** What `replayed-logs.long.test.ts` needs of a release. The previous release must have the same exports at these paths. */

export { encodeLogged } from '../../../src/core/machine/framework/logged-command.ts';
export { createRoot } from '../../../src/core/machine/root/root.ts';
export { decodeToApply } from '../../../src/core/machine/root/txn/txn-chunks.ts';
export { RecordTree } from '../../../src/core/records/record-tree.ts';
export { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
export { buildWorld, builtInSubject, runSeed } from '../../../src/testing/simulation/run.ts';
export { withDefinedWorkflows } from '../../../src/testing/simulation/workloads/defined-workflow/defined-workflow-workload.ts';
