import { JOIN_HOURS, type Step } from './operator-steps.ts';

/** A member, as the operator's commands show it. */
export interface ShownMember {
  readonly id: number;
  readonly role: string;
  readonly host: number;
  /** `--after` in hours, if it is a spare. */
  readonly spareHours: number | undefined;
  readonly isHeld: boolean;
}

/** What a step reports. */
export interface StepOutcome {
  /** The error code, if the step is refused. */
  readonly code?: string;
  /** Set if a joining node warns that the member remains. */
  readonly remains?: true;
}

interface Member {
  readonly id: number;
  role: 'voter' | 'learner';
  host: number;
  isUp: boolean;
  isHeld?: boolean;
  spareHours?: number | undefined;
  /** `--after` of the node's own `--spare`. */
  flagHours?: number | undefined;
}

/** The members that the manual promises after each step. */
export class MembershipModel {
  #members: Member[] = [1, 2, 3].map((id) => ({ id, role: 'voter', host: id, isUp: true }));
  #nextId = 4;

  get shown(): readonly ShownMember[] {
    return this.#members.map(({ id, role, host, spareHours, isHeld = false }) => ({
      id,
      role,
      host,
      spareHours,
      isHeld,
    }));
  }

  /** Returns undefined, and changes nothing, for a step that is impossible or that would cost the quorum. */
  take(step: Step): StepOutcome | undefined {
    if (step.kind === 'join') return this.#join(step);
    const member = this.#members.find(({ id }) => id === step.id);
    if (member === undefined) {
      if (step.kind === 'release' || step.kind === 'spare-off') return {};
      return ['remove', 'promote', 'hold'].includes(step.kind) ? { code: 'MEMBER_UNKNOWN' } : undefined;
    }
    switch (step.kind) {
      case 'remove':
        return this.#remove(member);
      case 'promote':
        if (member.role === 'voter') return { code: 'CHANGE_INVALID' };
        if (!member.isUp) return { code: 'LEARNER_BEHIND' };
        member.role = 'voter';
        member.spareHours = undefined;
        return {};
      case 'hold':
      case 'release':
        member.isHeld = step.kind === 'hold';
        return {};
      case 'spare':
      case 'spare-off':
        if (member.role === 'voter') return undefined;
        member.spareHours = step.kind === 'spare' ? step.hours : undefined;
        return {};
      case 'kill':
        if (!this.#survives(member)) return undefined;
        member.isUp = false;
        return {};
      case 'restart':
        return this.#restart(member, step);
    }
  }

  #join({ host, as, replaces }: Extract<Step, { kind: 'join' }>): StepOutcome | undefined {
    const former = this.#members.find(({ id }) => id === replaces);
    if (replaces !== undefined && former === undefined) return { code: 'MEMBER_UNKNOWN' };
    const occupant = this.#members.find((member) => member.host === host);
    if (occupant !== undefined && occupant !== former) return { code: 'MEMBER_EXISTS' };
    if (occupant !== undefined && !this.#survives(occupant)) return undefined;
    const isReplaced = occupant !== undefined || as === 'voter';
    if (isReplaced) this.#members = this.#members.filter((member) => member !== former);
    const hours = as === 'spare' ? JOIN_HOURS : undefined;
    const role = as === 'voter' ? 'voter' : 'learner';
    this.#members.push({ id: this.#nextId++, role, host, isUp: true, spareHours: hours, flagHours: hours });
    return former !== undefined && !isReplaced ? { remains: true } : {};
  }

  #remove(member: Member): StepOutcome {
    const rest = this.#members.filter((other) => other !== member);
    const voters = rest.filter(({ role }) => role === 'voter');
    if (voters.length === 0) return { code: 'CHANGE_INVALID' };
    if (2 * voters.filter(({ isUp }) => isUp).length <= voters.length) return { code: 'QUORUM_AT_RISK' };
    this.#members = rest;
    return {};
  }

  #restart(member: Member, { hours, host }: Extract<Step, { kind: 'restart' }>): StepOutcome | undefined {
    // A member that is down would miss the move.
    if (host !== undefined && this.#members.some((other) => other.host === host || !other.isUp))
      return undefined;
    member.host = host ?? member.host;
    member.isUp = true;
    if (member.flagHours === undefined || hours === undefined || hours === member.flagHours) return {};
    member.flagHours = hours;
    if (member.role === 'learner') member.spareHours = hours;
    return {};
  }

  /** Whether a quorum responds without this member. */
  #survives(lost: Member): boolean {
    const voters = this.#members.filter(({ role }) => role === 'voter');
    return 2 * voters.filter((voter) => voter.isUp && voter !== lost).length > voters.length;
  }
}
