// Long tables can be sorted by a click on a column title, and filtered by any text in a row.
const MIN_ROWS_TO_SORT = 4, MIN_ROWS_TO_FILTER = 12, ROWS_SHOWN = 8;
const UNIT_FACTORS = {
  ns: 1e-9, "µs": 1e-6, ms: 1e-3, min: 60, "kbit/s": 1e3, "Mbit/s": 1e6, "Gbit/s": 1e9,
  KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30,
};

function sortKey(cell) {
  const text = cell.textContent.trim();
  const match = text.match(/^(?:over |about |more than |<)?([-+]?[\d,.]*\d(?:e[-+]\d+)?) ?(\S*)/);
  if (match) return parseFloat(match[1].replaceAll(",", "")) * (UNIT_FACTORS[match[2]] ?? 1);
  return text === "-" ? -Infinity : text;
}

function compareKeys(a, b) {
  if (typeof a !== typeof b) return typeof a === "number" ? -1 : 1;
  return typeof a === "number" ? (a > b) - (a < b) : a.localeCompare(b, "en", { numeric: true });
}

function sortTable(table, heading) {
  const rows = [...table.tBodies[0].rows].map((row) => [sortKey(row.cells[heading.cellIndex]), row]);
  const isNumeric = rows.some(([key]) => typeof key === "number");
  const isDescending = heading.ariaSort ? heading.ariaSort === "ascending" : isNumeric;
  for (const each of table.tHead.rows[0].cells) each.ariaSort = null;
  heading.ariaSort = isDescending ? "descending" : "ascending";
  rows.sort(([a], [b]) => (isDescending ? -1 : 1) * compareKeys(a, b));
  table.tBodies[0].append(...rows.map(([, row]) => row));
}

// Returns a function that applies the filter again. Printing shows all rows that match.
function addFilter(table) {
  const input = Object.assign(document.createElement("input"), {
    type: "search", className: "filter", placeholder: "Filter", ariaLabel: "Filter the table",
  });
  const more = Object.assign(document.createElement("button"), { type: "button", className: "more" });
  let limit = ROWS_SHOWN;
  function update() {
    let count = 0;
    const isFailure = (row) => row.querySelector(".badge.fail, .badge.inconclusive, .toned.bad, .toned.fail");
    for (const row of table.tBodies[0].rows) {
      row.hidden = !row.textContent.toLowerCase().includes(input.value.toLowerCase());
      row.classList.toggle("folded", !row.hidden && ++count > limit && !isFailure(row));
    }
    more.hidden = !table.querySelector(".folded");
    more.textContent = `Show all ${count.toLocaleString("en")} rows`;
  }
  input.oninput = update;
  more.onclick = () => { limit = Infinity; update(); };
  table.parentElement.before(input);
  table.parentElement.after(more);
  update();
  return update;
}

// A table that is wider than its panel becomes a list of cards, so that no figure is cut off.
const fitter = new ResizeObserver((entries) => {
  requestAnimationFrame(() => entries.forEach(({ target }) => fit(target)));
});

function fit(frame) {
  frame.classList.remove("cards");
  frame.classList.toggle("cards", frame.scrollWidth > frame.clientWidth + 1);
}

for (const table of document.querySelectorAll(".scroll > table")) {
  const headings = [...table.tHead.rows[0].cells], rows = table.tBodies[0].rows;
  const update = rows.length >= MIN_ROWS_TO_FILTER ? addFilter(table) : () => {};
  for (const row of rows) {
    for (const cell of row.cells) cell.dataset.title = headings[cell.cellIndex]?.textContent;
  }
  for (const heading of rows.length >= MIN_ROWS_TO_SORT ? headings : []) {
    const button = Object.assign(document.createElement("button"), { type: "button" });
    button.append(...heading.childNodes);
    button.onclick = () => { sortTable(table, heading); update(); };
    heading.append(button);
  }
  fit(table.parentElement);
  fitter.observe(table.parentElement);
}
