/** The browser script of the sandbox's workbench. Other pages do not load it. `main.ts` keeps the page up to date. */
import { createEditor, type Editor, type Problem } from './editor.ts';

interface ActionResult {
  readonly problems?: readonly Problem[];
  /** The plan, as HTML. */
  readonly plan?: string;
  /** A page to open. */
  readonly location?: string;
}

/** The time without typing after which the manifest is validated, and the further time after which it is planned. */
const checkDelayMs = 250;
const planDelayMs = 500;

const find = (selector: string) => document.querySelector<HTMLElement>(selector);
const refresh = (): void => void document.dispatchEvent(new Event('page:refresh'));
const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
const wait = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

setUpActions();
setUpPage();
document.addEventListener('page:updated', setUpPage);
replayDeploymentOnce();

/** Sets up the parts that exist only with a control plane, which can appear after the page has loaded. */
function setUpPage(): void {
  const host = find('#editor');
  if (host === null || host.shadowRoot !== null) return;
  setUpEditor(host);
  setUpFaultForm();
}

async function post(action: string, value: string, signal: AbortSignal | null = null): Promise<ActionResult> {
  const body = JSON.stringify({ cloud: find('#workbench')?.dataset['cloud'], value });
  const headers = { 'Content-Type': 'application/json' };
  const response = await fetch(`${location.pathname}/${action}`, { method: 'POST', headers, body, signal });
  const result = (await response.json()) as ActionResult & { detail?: string };
  if (!response.ok) throw new Error(result.detail);
  return result;
}

/** Sends an action and shows its effect. Returns undefined if it failed. */
async function act(action: string, value: string): Promise<ActionResult | undefined> {
  const banner = find('#action-error');
  banner?.replaceChildren();
  // End a replay, because it would hide the effect.
  find('#replay-play[aria-pressed="true"]')?.click();
  const url = new URL(location.href);
  url.searchParams.delete('at');
  history.replaceState(null, '', url);
  document.body.classList.add('loading');
  try {
    const result = await post(action, value);
    if (result.location !== undefined) location.assign(result.location);
    return result;
  } catch (error) {
    banner?.replaceChildren(messageOf(error));
    return undefined;
  } finally {
    document.body.classList.remove('loading');
    refresh();
  }
}

function setUpActions(): void {
  document.addEventListener('click', ({ target }) => {
    const button = target instanceof Element ? target.closest<HTMLButtonElement>('button[data-action]') : null;
    if (button !== null) void act(button.dataset['action'] ?? '', button.value);
  });
  // The event stream does not report the end of a drain.
  setInterval(() => find('[data-changing]') !== null && refresh(), 1000);
}

function setUpFaultForm(): void {
  const select = document.querySelector<HTMLSelectElement>('#fault-form select');
  const input = document.querySelector<HTMLInputElement>('#fault-form input');
  if (select === null || input === null) return;
  const describe = (): void => {
    const { description = '', target = '' } = select.selectedOptions[0]?.dataset ?? {};
    find('#fault-description')?.replaceChildren(description);
    input.value = '';
    input.required = target !== '';
    input.setAttribute('list', `targets-${target}`);
  };
  describe();
  select.addEventListener('change', describe);
  select.form?.addEventListener('submit', (event) => {
    event.preventDefault();
    void act('inject', [select.value, input.value.trim()].filter(Boolean).join(':'));
  });
}

function showPlanMessage(className: string, textContent: string): void {
  find('#plan')?.replaceChildren(Object.assign(document.createElement('p'), { className, textContent }));
}

function enableButton(selector: string, isEnabled: boolean): void {
  find(selector)?.toggleAttribute('disabled', !isEnabled);
}

function setUpEditor(host: HTMLElement): void {
  const getLiveText = (): string => find('#manifest')?.dataset['manifest'] ?? '';
  /** The text without the unapplied edits of the user. */
  let original = getLiveText();
  let review = new AbortController();
  /** The summary of the last applied plan. It stays visible, so that the user can compare it with the diagram. */
  let appliedPlan: Element[] = [];
  const editor: Editor = createEditor(host, original, () => void reviewEdit());

  /** Shows the problems of the current text. Returns true if it has none. */
  const showProblems = ({ problems = [] }: ActionResult): boolean => {
    editor.annotate(problems, original);
    enableButton('#apply', problems.length === 0);
    const count = problems.length === 1 ? 'an error' : `${problems.length} errors`;
    if (problems.length > 0) showPlanMessage('message failed', `The manifest has ${count}.`);
    return problems.length === 0;
  };

  /** Validates and plans the current text. A later call cancels this one. */
  async function reviewEdit(): Promise<void> {
    review.abort();
    const { signal } = (review = new AbortController());
    const text = editor.getText();
    enableButton('#reset', text !== original);
    enableButton('#apply', text !== original);
    if (text === original) {
      editor.annotate([], original);
      const hint = 'Edit the manifest or select an example. The plan shows the effect before you apply it.';
      showPlanMessage('note', appliedPlan.length === 0 ? hint : 'You applied this plan:');
      return find('#plan')?.append(...appliedPlan);
    }
    appliedPlan = [];
    showPlanMessage('note planning', 'Running the operator on a copy of the cluster…');
    try {
      await wait(checkDelayMs);
      if (!showProblems(await post('check', text, signal))) return;
      await wait(planDelayMs);
      const result = await post('plan', text, signal);
      if (showProblems(result))
        find('#plan')?.replaceChildren(document.createRange().createContextualFragment(result.plan ?? ''));
    } catch (error) {
      if (!signal.aborted) showPlanMessage('message failed', messageOf(error));
    }
  }

  const reset = (): void => editor.setText((original = getLiveText()));
  find('#reset')?.addEventListener('click', reset);
  const apply = async (): Promise<void> => {
    const text = editor.getText();
    const result = await act('apply', text);
    if (result === undefined || text !== editor.getText() || !showProblems(result)) return;
    original = text;
    appliedPlan = [...document.querySelectorAll('#plan:has(.facts) > :is(.message, .facts)')];
    await reviewEdit();
  };
  find('#apply')?.addEventListener('click', () => void apply());
  find('#wb-edit')?.addEventListener('click', ({ target }) => {
    const example = target instanceof HTMLElement ? target.dataset['example'] : undefined;
    if (example !== undefined) editor.setText(example);
  });
  // Show a change by another client, such as kubectl, unless that would discard an edit.
  let shownLiveText = original;
  document.addEventListener('page:updated', () => {
    if (!host.isConnected || getLiveText() === shownLiveText || editor.getText() !== original) return;
    shownLiveText = getLiveText();
    reset();
  });
  void reviewEdit();
}

/** Replays the history on the first visit, if the deployment has already finished. */
function replayDeploymentOnce(): void {
  const isFirstVisit = sessionStorage.getItem('visited') === null;
  sessionStorage.setItem('visited', 'true');
  if (!isFirstVisit || location.search !== '' || matchMedia('(prefers-reduced-motion: reduce)').matches) return;
  if (find('#machines[data-idle]') !== null) find('#replay-play')?.click();
}
