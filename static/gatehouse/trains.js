// Numbers the stages of a new release train in the order in which environments are selected, and filters them.
(function () {
  "use strict";
  const table = document.querySelector("[data-train-picker]");
  if (!table) return;
  const size = document.getElementById("id_stage_size");
  const summary = document.querySelector("[data-train-summary]");
  const stageOf = (row) => row.querySelector("[name^=stage_]");
  const selected = () => [...table.tBodies[0].rows].filter((row) => row.querySelector("[name^=include_]").checked);
  // Rows whose stage was assigned here, in selection order. A number that the user typed is never changed.
  const automatic = new Set();

  function update() {
    const fixed = selected().filter((row) => !automatic.has(row));
    const first = Math.max(0, ...fixed.map((row) => Number(stageOf(row).value))) + 1;
    const perStage = Math.max(1, Math.floor(Number(size.value)) || 1);
    [...automatic].forEach((row, index) => { stageOf(row).value = first + Math.floor(index / perStage); });
    const count = selected().length;
    const stages = new Set(selected().map((row) => stageOf(row).value)).size;
    summary.textContent = count ? `${count} change request${count === 1 ? "" : "s"} in ${stages} stage${stages === 1 ? "" : "s"}.` : "";
  }

  table.addEventListener("change", (event) => {
    const row = event.target.closest("tr");
    if (event.target === stageOf(row)) {
      automatic.clear();
      if (event.target.value) row.querySelector("[name^=include_]").checked = true;
    } else if (event.target.type === "checkbox" && event.target.checked) {
      automatic.add(row);
    } else if (event.target.type === "checkbox") {
      automatic.delete(row);
      stageOf(row).value = "";
    }
    update();
  });
  // Filter in place where the table has every match, because a reload would clear the selection.
  const query = document.getElementById("id_q");
  const loadedQuery = query.value.toLowerCase();
  const loadedTier = query.form.elements.tier.value;
  const canFilter = () => !("truncated" in table.dataset) && query.value.toLowerCase().includes(loadedQuery);
  query.addEventListener("input", () => {
    const words = query.value.toLowerCase().split(/\s+/);
    const kept = new Set(selected());
    for (const row of table.tBodies[0].rows) {
      const name = row.cells[0].textContent.toLowerCase();
      row.hidden = !kept.has(row) && !words.every((word) => name.includes(word));
    }
  });
  query.form.addEventListener("submit", (event) => {
    if (canFilter() && query.form.elements.tier.value === loadedTier) event.preventDefault();
  });
  size.addEventListener("input", update);
  update();
})();
