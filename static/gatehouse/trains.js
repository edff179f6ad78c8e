// Arranges the selected environments of a new release train as cards in stage columns, and filters the others.
// Without scripts, each card stays below its checkbox.
(function () {
  "use strict";
  const picker = document.querySelector("[data-train-picker]");
  if (!picker) return;
  const board = document.querySelector("[data-train-stages]");
  const size = document.getElementById("id_stage_size");
  const summary = document.querySelector("[data-train-summary]");
  const rows = [...picker.children].map((item) => ({
    item,
    card: item.querySelector(".gh-train-card"),
    readiness: item.querySelector(".gh-train-readiness"),
    include: item.querySelector("[name^=include_]"),
    release: item.querySelector("[name^=release_]"),
    stage: item.querySelector("[name^=stage_]"),
  }));
  const selected = () => rows.filter((row) => row.include.checked);
  // Other text stays in its field, in a column of its own, for the server to check.
  const stageOf = (row) => (/^\s*\d+\s*$/.test(row.stage.value) ? Number(row.stage.value) : 0);
  const plural = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;
  const create = (tag, properties) => Object.assign(document.createElement(tag), properties);
  // Rows whose stage was assigned here, in selection order. A number that the user typed is never changed.
  const automatic = new Set(selected().filter((row) => !row.stage.value));

  function update() {
    const fixed = selected().filter((row) => !automatic.has(row));
    const first = Math.max(0, ...fixed.map((row) => stageOf(row))) + 1;
    const perStage = Math.max(1, Math.floor(Number(size.value)) || 1);
    [...automatic].forEach((row, index) => { row.stage.value = first + Math.floor(index / perStage); });
    const focused = document.activeElement;
    for (const row of rows) {
      for (const note of row.readiness.querySelectorAll("[data-release]")) note.hidden = note.dataset.release !== row.release.value;
      if (row.include.checked) row.card.append(row.readiness);
      else if (row.card.parentNode !== row.item) row.item.append(row.readiness, row.card);
    }
    const numbers = [...new Set(selected().map((row) => stageOf(row)))].sort((a, b) => a - b);
    board.replaceChildren(...numbers.map((number) => {
      const column = create("li", { className: "gh-stage" });
      const cards = selected().filter((row) => stageOf(row) === number).map((row) => row.card);
      column.append(create("h2", { textContent: number ? `Stage ${number}` : "No valid stage" }), ...cards);
      return column;
    }));
    focused.focus({ preventScroll: true });
    const count = selected().length;
    summary.textContent = count ? `${plural(count, "change request")} in ${plural(numbers.length, "stage")}.` : "";
  }

  for (const row of rows) {
    row.include.addEventListener("change", () => {
      if (row.include.checked) automatic.add(row);
      else automatic.delete(row);
      row.stage.value = "";
      update();
    });
    // After a Tab, wait for the focus to move, so that it can be restored.
    row.stage.addEventListener("change", () => {
      automatic.clear();
      if (!row.stage.value) automatic.add(row);
      window.setTimeout(update);
    });
    row.release.addEventListener("change", update);
  }

  // Filter in place where the list has every match, because a reload would clear the selection.
  const query = document.getElementById("id_q");
  const loadedQuery = query.value.toLowerCase();
  const loadedTier = query.form.elements.tier.value;
  const canFilter = () => !("truncated" in picker.dataset) && query.value.toLowerCase().includes(loadedQuery);
  query.addEventListener("input", () => {
    const words = query.value.toLowerCase().split(/\s+/);
    for (const row of rows) {
      const name = row.include.parentNode.textContent.toLowerCase();
      row.item.hidden = !words.every((word) => name.includes(word));
    }
  });
  query.form.addEventListener("submit", (event) => {
    if (canFilter() && query.form.elements.tier.value === loadedTier) event.preventDefault();
  });
  size.addEventListener("input", update);
  update();
})();
