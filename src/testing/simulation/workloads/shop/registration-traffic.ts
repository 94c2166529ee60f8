import type { ShopCommand, User } from '../../../../core/machine/features/shop/shop-types.ts';
import type { Random } from '../../../../lib/base/random.ts';
import { awkwardText } from '../awkward-text.ts';
import type { Submit } from '../workload.ts';
import { PASSWORD_HASH } from './login-traffic.ts';
import type { ShopChannel } from './shop-channel.ts';

type Named = Pick<User, 'name' | 'email'>;

/** Users who register, change their names and are deleted. Some request a name or email that another user has or had. */
export class RegistrationTraffic {
  readonly #channel: ShopChannel;
  /** Names and email addresses that users have, or had. */
  readonly #usedNames: Named[] = [];

  constructor(channel: ShopChannel) {
    this.#channel = channel;
  }

  register(random: Random, submit: Submit): void {
    this.#registerAs(random, submit, this.#freshName());
  }

  /** Makes a random change to the users. At least one user must have been registered. */
  next(random: Random, submit: Submit): void {
    const choice = random.integer(1, 5);
    if (choice <= 2) this.#registerTaken(random, submit);
    else if (choice <= 4) this.#update(random, submit);
    else this.#delete(random, submit);
  }

  #freshName(): Named {
    const fresh = this.#channel.fresh();
    return { name: `user-${fresh}`, email: `${fresh}@example.com` };
  }

  #registerAs(random: Random, submit: Submit, named: Named): void {
    const passwordHash = PASSWORD_HASH;
    const displayName = random.chance(0.4)
      ? { displayName: awkwardText(random, `Person ${this.#channel.fresh()}`, 100) }
      : {};
    const command: ShopCommand = { kind: 'register-user', ...named, passwordHash, ...displayName };
    this.#channel.send(random, submit, command, (result) => {
      if (result.kind !== 'user') return;
      this.#channel.users.push(result.user);
      this.#usedNames.push(named);
    });
  }

  #registerTaken(random: Random, submit: Submit): void {
    const taken = random.pick(this.#usedNames);
    const fresh = this.#freshName();
    const named = random.chance(0.5)
      ? { name: taken.name.toUpperCase(), email: fresh.email }
      : { name: fresh.name, email: taken.email };
    this.#registerAs(random, submit, named);
  }

  #update(random: Random, submit: Submit): void {
    const { userId, modRevision = 0 } = random.pick(this.#channel.users);
    const { name, email } = random.pick(this.#usedNames);
    const change = random.pick([
      { name },
      { email },
      { name: this.#freshName().name },
      { role: 'staff' as const, ifRevision: modRevision },
    ]);
    this.#channel.send(random, submit, { kind: 'update-user', userId, ...change }, (result) => {
      if (result.kind === 'user') this.#usedNames.push(result.user);
    });
  }

  #delete(random: Random, submit: Submit): void {
    const { users } = this.#channel;
    const { userId } = random.pick(users);
    this.#channel.send(random, submit, { kind: 'delete-user', userId }, (result) => {
      const at = users.findIndex((user) => user.userId === userId);
      if (result.kind === 'user-deleted' && at >= 0) users.splice(at, 1);
    });
  }
}
