import { type ComponentChildren, type Context, createContext, type JSX } from 'preact';
import { useContext, useEffect, useRef, useState } from 'preact/hooks';
import { type CommandResult, postCommand } from '../../shared/post-command.ts';
import type { DashboardAction } from '../actions/action.ts';
import { commandOf } from '../actions/command-of.ts';

const NO_RESPONSE = 'The dashboard is not responding. The change may still have taken effect.';
const PENDING = 'The request was sent, and can no longer be cancelled. Waiting for the cluster…';

/** Addresses of the nodes, used for `--endpoints` in the CLI commands that the page displays. */
export const Endpoints: Context<readonly string[]> = createContext<readonly string[]>([]);

export interface ActionButtonProps {
  readonly label: string;
  /** Label of the dialog's button, if it differs. */
  readonly verb?: string;
  /** Confirmation prompt that says what will happen. */
  readonly question: string;
  /** Builds the action. `reason` is empty unless the viewer is asked for one. */
  readonly buildAction: (reason: string) => DashboardAction;
  readonly asksReason?: boolean;
  /** Hides the button. Its open dialog stays, so that the viewer sees the result of an action that has made it needless. */
  readonly isHidden?: boolean;
  /** Whether Enter in a field of the surrounding form presses the button. */
  readonly isDefault?: boolean;
  /** Shown between the prompt and the command, for example a diff. */
  readonly children?: ComponentChildren;
  /** Called when the viewer closes the dialog after the action has succeeded. */
  readonly onDone?: () => void;
}

/** A button for an action. It shows the equivalent CLI command and asks for confirmation. */
export function ActionButton(props: ActionButtonProps): JSX.Element {
  // Copy the props on click, so that the action matches the displayed command even if the page updates meanwhile.
  const endpoints = useContext(Endpoints);
  const [dialogProps, setDialogProps] = useState<ConfirmDialogProps>();
  return (
    <>
      {props.isHidden !== true && (
        <button
          type={props.isDefault ? 'submit' : 'button'}
          class={props.isDefault ? 'small main' : 'small'}
          onClick={() => setDialogProps({ ...props, label: props.verb ?? props.label, endpoints })}
        >
          {props.label}
        </button>
      )}
      {dialogProps !== undefined && (
        <ConfirmDialog {...dialogProps} onClose={() => setDialogProps(undefined)} />
      )}
    </>
  );
}

interface ConfirmDialogProps extends ActionButtonProps {
  readonly endpoints: readonly string[];
}

function ConfirmDialog({
  label,
  question,
  buildAction,
  asksReason = false,
  endpoints,
  children,
  onDone,
  onClose,
}: ConfirmDialogProps & { readonly onClose: () => void }): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const [reason, setReason] = useState('');
  const [result, setResult] = useState<CommandResult>();
  const [isPending, setPending] = useState(false);
  useEffect(() => dialog.current?.showModal(), []);
  const action = buildAction(reason);
  const command = commandOf(action, endpoints);
  const run = async (): Promise<void> => {
    setResult(undefined);
    setPending(true);
    setResult(await postCommand('act', action, NO_RESPONSE));
    setPending(false);
  };
  const close = (): void => {
    // Escape closes any dialog, but the viewer must learn the outcome.
    if (isPending) return dialog.current?.showModal();
    if (result?.isDone === true) onDone?.();
    onClose();
  };
  return (
    <dialog ref={dialog} aria-label={question} onClose={close}>
      <h2>{question}</h2>
      {children}
      {asksReason && (
        <label>
          Reason{' '}
          <input
            class="wide"
            maxLength={500}
            value={reason}
            disabled={result !== undefined}
            onInput={({ currentTarget }) => setReason(currentTarget.value)}
          />
        </label>
      )}
      {command !== undefined && (
        <>
          <p class="dim">Equivalent command:</p>
          <pre class="command" tabIndex={0} aria-label="Command">
            {command}
          </pre>
        </>
      )}
      <div role="status" class={result?.isDone === false ? 'sick' : ''}>
        {isPending ? PENDING : result?.text}
      </div>
      <div class="controls">
        {result?.isDone !== true && (
          <button type="button" class="main" disabled={isPending} onClick={() => void run()}>
            {label}
          </button>
        )}
        {!isPending && (
          <button type="button" onClick={() => dialog.current?.close()}>
            {result?.isDone === true ? 'Close' : 'Cancel'}
          </button>
        )}
      </div>
    </dialog>
  );
}
