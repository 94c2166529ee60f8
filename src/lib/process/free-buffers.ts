/**
 * Detaches buffers, and transfers their memory to new objects, which the next minor garbage collection frees. Otherwise an
 * old buffer waits for a full collection, which may never come in an idle process.
 */
export function freeBuffers(buffers: readonly ArrayBufferLike[]): void {
  structuredClone(undefined, { transfer: buffers as ArrayBuffer[] });
}
