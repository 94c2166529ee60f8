import type { JSX } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';

export interface QueryFormProps {
  readonly label: string;
  /** Initial text of the field. */
  readonly text: string;
  readonly example?: string;
  /** Label of the button. */
  readonly verb: string;
  readonly onQuery: (text: string) => void;
}

/** A form with one text field and a submit button. */
export function QueryForm({ label, text: first, example = '', verb, onQuery }: QueryFormProps): JSX.Element {
  const [text, setText] = useState(first);
  useLayoutEffect(() => setText(first), [first]);
  return (
    <form
      class="controls"
      onSubmit={(event) => {
        event.preventDefault();
        onQuery(text);
      }}
    >
      <label>
        {label}{' '}
        <input
          class="wide"
          placeholder={example}
          value={text}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
      </label>
      <button type="submit">{verb}</button>
    </form>
  );
}
