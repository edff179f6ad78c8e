// Policy editor: inserts and autocompletes fact names after `evidence.`.
(function () {
  "use strict";
  // In the side panel, Enter selects the button beside the field instead of saving the draft.
  document.addEventListener("keydown", (event) => {
    const button = event.target.closest(".gh-line")?.querySelector("button[form=policy]");
    if (event.key !== "Enter" || event.isComposing || !button || !event.target.matches("input")) return;
    event.preventDefault();
    button.click();
  });

  const editor = document.querySelector("textarea.gh-editor");
  const hints = document.querySelector("[data-hints]");
  if (!editor || !hints) return;
  const facts = [...document.querySelectorAll("[data-fact]")].map((button) => ({
    name: button.dataset.fact,
    kind: button.closest("[data-kind]").dataset.kind,
    button,
  }));

  // Returns the evidence kind of the gate at the cursor. The kind may come before or after the expression.
  function kindHere() {
    const text = editor.value;
    const at = editor.selectionStart;
    const from = text.lastIndexOf('"name"', at);
    const to = text.indexOf('"name"', at);
    const gate = text.slice(Math.max(from, 0), to < 0 ? text.length : to);
    const found = /"evidence"\s*:\s*"([a-z0-9_-]+)"/.exec(gate);
    return found ? found[1] : "";
  }

  function begun() {
    const found = /evidence\.([a-z0-9_]*)$/.exec(editor.value.slice(0, editor.selectionStart));
    return found ? found[1] : null;
  }

  function put(name) {
    const typed = begun();
    const written = typed === null ? `evidence.${name}` : name;
    const start = editor.selectionStart - (typed || "").length;
    editor.closest("details").open = true;
    editor.focus();
    editor.setRangeText(written, start, editor.selectionEnd, "end");
    hints.hidden = true;
  }

  function suggest() {
    const typed = begun();
    const kind = kindHere();
    const fitting = typed === null ? [] : facts.filter((fact) => fact.kind === kind && fact.name.startsWith(typed));
    hints.replaceChildren();
    for (const fact of fitting.slice(0, 12)) {
      const button = document.createElement("button");
      button.type = "button";
      button.className = "gh-fact";
      button.textContent = fact.name;
      button.addEventListener("click", () => put(fact.name));
      hints.append(button, " ");
    }
    hints.hidden = fitting.length === 0;
  }

  for (const fact of facts) fact.button.addEventListener("click", () => put(fact.name));
  editor.addEventListener("input", suggest);
})();
