import type { Command } from 'commander';
import { addAddMemberCommand, addMemberMaintenanceCommands, addVoteCommands } from './change-commands.ts';
import { addInviteMemberCommand } from './invite.ts';
import { addListMembersCommand } from './list.ts';
import { addSpareMemberCommand } from './spare.ts';

/** Adds `kvorum member`, which lists and changes the members of a running cluster. */
export function addMemberCommand(program: Command): void {
  const member = program
    .command('member')
    .description('List, add, replace and remove the members of a running cluster');
  addListMembersCommand(member);
  addAddMemberCommand(member);
  addInviteMemberCommand(member);
  addVoteCommands(member);
  addSpareMemberCommand(member);
  addMemberMaintenanceCommands(member);
}
