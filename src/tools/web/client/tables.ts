/**
 * Sorts and filters each table that `renderHtmlTable` rendered with an `id`. The URL stores the sort column in
 * `<id>.sort` and the filter text in `<id>.q`, so that a copied link shows the same rows. A `-` before the column name
 * reverses the order.
 */
export function setUpTables(): void {
  const params = new URLSearchParams(location.search);
  for (const input of document.querySelectorAll<HTMLInputElement>('[data-table] .table-filter input'))
    input.value = params.get(`${input.closest('[data-table]')?.id}.q`) ?? '';
  applyTableSettings(document);
  document.addEventListener('click', ({ target }) => {
    if (!(target instanceof HTMLElement) || target.dataset['sort'] === undefined) return;
    const isAscending = target.parentElement?.getAttribute('aria-sort') === 'ascending';
    updateSetting(target, 'sort', (isAscending ? '-' : '') + target.dataset['sort']);
  });
  document.addEventListener('input', ({ target }) => {
    if (target instanceof HTMLInputElement && target.matches('.table-filter input'))
      updateSetting(target, 'q', target.value);
  });
}

function updateSetting(control: Element, setting: string, value: string): void {
  const url = new URL(location.href);
  const name = `${control.closest('[data-table]')?.id}.${setting}`;
  if (value === '') url.searchParams.delete(name);
  else url.searchParams.set(name, value);
  history.replaceState(null, '', url);
  applyTableSettings(document);
}

/** Sorts and filters all tables in `root` according to the URL parameters. */
export function applyTableSettings(root: ParentNode): void {
  const params = new URLSearchParams(location.search);
  for (const table of root.querySelectorAll('[data-table]')) {
    sortRows(table, params.get(`${table.id}.sort`) ?? '');
    const words = (params.get(`${table.id}.q`) ?? '').toLowerCase().split(/\s+/);
    const rows = [...table.querySelectorAll<HTMLElement>('tbody > tr')];
    for (const row of rows) row.hidden = !words.every((word) => row.textContent.toLowerCase().includes(word));
    table.querySelector('.no-match')?.toggleAttribute(
      'hidden',
      rows.some((row) => row.hidden === false),
    );
  }
}

function sortRows(table: Element, setting: string): void {
  const sign = setting.startsWith('-') ? -1 : 1;
  const buttons = [...table.querySelectorAll<HTMLElement>('[data-sort]')];
  const column = buttons.findIndex(({ dataset }) => dataset['sort'] === setting.replace(/^-/, ''));
  const body = table.querySelector('tbody');
  if (column < 0 || body === null) return;
  for (const button of buttons) button.parentElement?.removeAttribute('aria-sort');
  buttons[column]?.parentElement?.setAttribute('aria-sort', sign < 0 ? 'descending' : 'ascending');
  const keyOf = ({ cells }: HTMLTableRowElement): string =>
    cells[column]?.querySelector<HTMLTimeElement>(':scope > time')?.dateTime ?? cells[column]?.textContent.trim() ?? '';
  body.append(...[...body.rows].sort((a, b) => sign * keyOf(a).localeCompare(keyOf(b), 'en', { numeric: true })));
}
