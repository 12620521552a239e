/** Sets up the behavior that all pages share: the theme switch, menus, copy buttons, forms and the loading bar. */
export function setUpShell(): void {
  document.querySelector('#theme')?.addEventListener('click', toggleTheme);
  document.addEventListener('click', onClick);
  document.addEventListener('change', ({ target }) => {
    if (target instanceof HTMLSelectElement && target.form?.hasAttribute('data-auto-submit') === true)
      target.form.requestSubmit();
  });
  document.addEventListener('keydown', ({ key }) => {
    if (key === 'Escape') closeMenus();
  });
  // Omit empty fields, so that the URL of a filtered view stays short.
  document.addEventListener('formdata', (event) => {
    const { formData } = event as FormDataEvent;
    for (const [name, value] of Array.from(formData)) if (value === '') formData.delete(name);
  });
  document.addEventListener('submit', () => setLoading(true));
  addEventListener('pageshow', () => setLoading(false));
}

/** Stores the theme in a cookie, so that the server renders the next page in that theme without a flash. */
function toggleTheme(): void {
  const root = document.documentElement;
  const theme = getComputedStyle(root).colorScheme === 'dark' ? 'light' : 'dark';
  root.dataset['theme'] = theme;
  document.cookie = `theme=${theme}; path=/; max-age=31536000; samesite=strict`;
}

function onClick(event: MouseEvent): void {
  const { target } = event;
  if (!(target instanceof Element)) return;
  closeMenus(target.closest('summary')?.parentElement);
  const copyButton = target.closest('[data-copy]');
  if (copyButton !== null) void copyToClipboard(copyButton);
  const opensHere = !event.defaultPrevented && !event.ctrlKey && !event.metaKey && !event.shiftKey;
  if (opensHere && target.closest('a[href^="/"]:not([download], [href*="#"])') !== null) setLoading(true);
}

function closeMenus(except?: Element | null): void {
  for (const menu of document.querySelectorAll('details.menu[open]')) if (menu !== except) menu.removeAttribute('open');
}

/** Shows or hides the progress bar that indicates a pending navigation. */
function setLoading(isLoading: boolean): void {
  document.body.classList.toggle('loading', isLoading);
}

async function copyToClipboard(button: Element): Promise<void> {
  const source = button.closest('[data-copy-scope]')?.querySelector('pre');
  if (source === null || source === undefined) return;
  try {
    await navigator.clipboard.writeText(source.textContent);
  } catch {
    // Browsers deny clipboard access over plain HTTP. Select the text so that the user can copy it.
    getSelection()?.selectAllChildren(source);
    return;
  }
  const announcer = document.querySelector('#announcer');
  if (announcer !== null) announcer.textContent = 'Copied';
  button.classList.add('copied');
  setTimeout(() => button.classList.remove('copied'), 1500);
}
