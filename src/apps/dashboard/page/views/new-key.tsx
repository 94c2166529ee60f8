import type { JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { ActionButton } from '../action-button.tsx';
import { useDraft } from '../use-draft.ts';
import { JsonWarning } from './json-warning.tsx';

export interface NewKeyProps {
  /** The level that is open, with which the name begins. */
  readonly prefix: string;
  readonly onCreated: (name: string) => void;
}

/** A button that opens a form for a new key. Saving fails if the key exists. */
export function NewKey({ prefix, onCreated }: NewKeyProps): JSX.Element {
  const [draft, setDraft] = useDraft<{ readonly name: string; readonly value: string }>(
    'new key',
    () => true,
  );
  const { name, value = '' } = draft ?? {};
  const form = useRef<HTMLFormElement>(null);
  const isOpen = name !== undefined;
  useLayoutEffect(() => form.current?.querySelector('input')?.focus(), [isOpen]);
  const close = (): void => {
    // Clear the draft marker now. Navigation asks for confirmation while a draft exists, and happens before the next
    // render removes this form.
    form.current?.removeAttribute('data-draft');
    setDraft(undefined);
  };
  if (name === undefined)
    return (
      <p class="path">
        <button type="button" class="small main" onClick={() => setDraft({ name: prefix, value })}>
          New key
        </button>
      </p>
    );
  return (
    <form
      ref={form}
      class="card new-key"
      aria-label="New key"
      data-draft={value !== ''}
      onSubmit={(event) => event.preventDefault()}
    >
      <label>
        Name{' '}
        <input
          class="wide"
          value={name}
          onInput={({ currentTarget }) => setDraft({ name: currentTarget.value, value })}
        />
      </label>
      <label>
        Value
        <textarea
          rows={4}
          value={value}
          spellcheck={false}
          onInput={({ currentTarget }) => setDraft({ name, value: currentTarget.value })}
        />
      </label>
      <p class="controls">
        <ActionButton
          label="Create"
          question={`Create ${name}?`}
          buildAction={() => ({ kind: 'put', key: name, value, ifRevision: 0, keepTtl: false })}
          onDone={() => {
            close();
            onCreated(name);
          }}
          isHidden={name === ''}
          isDefault
        >
          <JsonWarning name={name} value={value} />
        </ActionButton>
        <button type="button" class="small" onClick={close}>
          Discard
        </button>
      </p>
    </form>
  );
}
