// Filters the log, and marks the selected step. The report is complete without this script.
const filters = document.querySelector("#log-filters");
const logLines = [...document.querySelectorAll("#logs .log li")];
const stepList = document.querySelector(".viewer nav");

function filterLog() {
  const { count, levels, node, text } = filters.elements;
  const shownLevels = new Set(levels.value.split(" "));
  const searchText = text.value.toLowerCase();

  for (const line of logLines) {
    const isOnMachine = node.value === "" || line.dataset.node === node.value;
    const hasText = line.textContent.toLowerCase().includes(searchText);
    line.hidden = !(isOnMachine && shownLevels.has(line.className) && hasText);
  }

  count.value = `${logLines.filter((line) => !line.hidden).length} of ${logLines.length} lines`;
}

// Otherwise a link would lead to a line that the filters hide.
function revealLine(fragment) {
  const line = logLines.find(({ id }) => `#${id}` === fragment);
  if (!line?.hidden) return;

  filters.reset();
  filterLog();
  line.scrollIntoView();
}

function markSelectedStep() {
  if (stepList === null) return;

  const links = [...stepList.querySelectorAll("a")];
  const initialFragment = `#${document.querySelector(".panel.initial").id}`;
  const selected =
    links.find(({ hash }) => hash === location.hash) ?? links.find(({ hash }) => hash === initialFragment);
  for (const link of links) link.ariaCurrent = link === selected ? "step" : null;

  // `scrollIntoView` would also scroll the page.
  const top = selected.offsetTop - stepList.scrollTop;
  const isVisible = top >= 0 && top + selected.offsetHeight <= stepList.clientHeight;
  if (!isVisible) stepList.scrollTop = selected.offsetTop - stepList.clientHeight / 2;
}

filters.hidden = false;
filters.addEventListener("input", filterLog);
filters.addEventListener("submit", (event) => event.preventDefault());
document.addEventListener("click", ({ target }) => revealLine(target.closest("a")?.hash));
window.addEventListener("hashchange", () => revealLine(location.hash));
window.addEventListener("hashchange", markSelectedStep);

filterLog();
markSelectedStep();
