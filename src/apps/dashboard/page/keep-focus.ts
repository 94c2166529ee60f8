/** When the focused element is removed or disabled, focuses its closest remaining ancestor, so that Tab continues there. */
export function keepFocus(): void {
  let path: readonly HTMLElement[] = [];
  document.addEventListener('focusin', (event) => {
    path = event.composedPath().filter((each) => each instanceof HTMLElement);
  });
  new MutationObserver(() => {
    const [focused] = path;
    const closest = path.find((each) => each.isConnected && !each.matches(':disabled'));
    if (closest === undefined || closest === focused) return;
    if (!closest.hasAttribute('tabindex')) closest.tabIndex = -1;
    closest.focus({ preventScroll: true });
  }).observe(document.body, { subtree: true, childList: true, attributeFilter: ['disabled'] });
}
