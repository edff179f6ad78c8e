// Keyboard and pointer navigation for <table data-row-keys>, whose rows each have one <a data-row-link>.
// Moving focuses that link, so Enter opens it and screen readers announce it.
(function () {
  "use strict";
  const steps = { j: 1, k: -1, ArrowDown: 1, ArrowUp: -1 };

  function isReserved(event) {
    const hasModifier = event.ctrlKey || event.metaKey || event.altKey || event.shiftKey;
    const isTyping = event.target.closest("input, textarea, select, [contenteditable]");
    return event.defaultPrevented || hasModifier || isTyping || document.querySelector("dialog[open], :popover-open");
  }

  function moveFocus(event) {
    const links = [...document.querySelectorAll("[data-row-keys] tr:not([hidden]) [data-row-link]")];
    const row = event.target.closest("tr");
    const current = links.findIndex((link) => link.closest("tr") === row);
    const next = links[current < 0 ? 0 : current + steps[event.key]];
    // Outside the rows, the up arrow still scrolls the page.
    if (!next || (current < 0 && event.key === "ArrowUp")) return;
    event.preventDefault();
    next.focus();
  }

  // A key follows the link with the same data-key. Links only, so that a key never submits a form.
  function followLink(event) {
    const link = document.querySelector(`a[data-key="${CSS.escape(event.key)}"]`);
    if (!link || event.repeat) return false;
    event.preventDefault();
    link.click();
    return true;
  }

  document.addEventListener("keydown", (event) => {
    if (isReserved(event) || followLink(event)) return;
    if (Object.hasOwn(steps, event.key)) moveFocus(event);
  });

  document.addEventListener("click", (event) => {
    const toggle = event.target.closest(".gh-filter-toggle");
    if (!toggle) return;
    const isOpen = toggle.getAttribute("aria-expanded") !== "true";
    toggle.setAttribute("aria-expanded", isOpen);
    toggle.textContent = isOpen ? "Hide filters" : "Show filters";
  });

  // Keeps the shareable URL short.
  document.addEventListener("htmx:config:request", (event) => {
    const { sourceElement, request } = event.detail.ctx;
    if (!sourceElement.hasAttribute("data-omit-empty")) return;
    for (const [name, value] of [...request.body]) if (!value) request.body.delete(name);
  });

  document.addEventListener("click", (event) => {
    const link = event.target.closest("[data-row-keys] > tbody > tr")?.querySelector("[data-row-link]");
    if (!link || event.target.closest("a, button, input, label, summary, dialog") || String(window.getSelection())) return;
    if (event.ctrlKey || event.metaKey) window.open(link.href);
    else link.click();
  });
})();
