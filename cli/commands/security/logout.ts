import type { Command } from 'commander';
import { addressesOf } from '../../../src/client/target/resolve-target.ts';
import { dataCommand, type DataFlags } from '../../connection/data-command.ts';
import { deleteLogin } from '../../connection/saved-logins.ts';
import { notFound } from '../../output/failure.ts';
import { note, printJson } from '../../output/output.ts';

/** Adds `kvorum logout`, which deletes the login that `kvorum login` saved. */
export function addLogoutCommand(program: Command): void {
  dataCommand(
    program,
    'logout',
    'Remove the newest login, or the one for --endpoints',
    ['npx kvorum logout', 'npx kvorum logout --endpoints 10.0.0.1:7401'],
    { skipsStopped: true },
  ).action(async ({ target: { login }, json = false }: DataFlags) => {
    if (login === undefined) throw notFound('no login is saved for this cluster');
    const { user } = login;
    const endpoints = addressesOf(login);
    await deleteLogin(login);
    if (json) printJson({ user, endpoints });
    else note(`Removed the login of ${user} at ${endpoints.join(', ')}.`);
  });
}
