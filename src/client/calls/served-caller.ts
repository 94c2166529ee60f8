/** Lets a server that calls the store for others name them, so that the nodes attribute their time to each one. */

import { AsyncLocalStorage } from 'node:async_hooks';

/** The caller that is being served in this asynchronous context. Its name is a label, and grants nothing. */
export const servedCallers: AsyncLocalStorage<string> = new AsyncLocalStorage();
