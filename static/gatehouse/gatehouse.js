// Progressive enhancements, enabled by data attributes. Pages and forms work without them.
(function () {
  "use strict";
  const root = document.documentElement;
  const announcer = () => document.getElementById("gh-announcer");

  // ── Screen reader announcements and toasts ──

  function announce(words) {
    const region = announcer();
    if (!region || !words) return;
    region.textContent = "";
    window.setTimeout(() => { region.textContent = words; }, 60);
  }

  function toast(words) {
    const region = document.getElementById("gh-toasts");
    if (!region) return undefined;
    const box = document.createElement("div");
    box.className = "gh-toast";
    const text = document.createElement("p");
    text.textContent = words;
    const close = document.createElement("button");
    close.type = "button";
    close.textContent = "Close";
    close.addEventListener("click", () => box.remove());
    box.append(text, close);
    region.append(box);
    announce(words);
    return box;
  }

  // Shows a toast only once, even if polling triggers it repeatedly.
  function sayOnce(name, words) {
    if (document.querySelector(`[data-once="${name}"]`)) return;
    toast(words).dataset.once = name;
  }

  // ── Relative times (the server renders absolute times in the user's time zone) ──

  const relative = new Intl.RelativeTimeFormat("en", { numeric: "auto" });
  const units = [["day", 86400], ["hour", 3600], ["minute", 60]];
  const near = 30 * 86400;

  function inWords(seconds) {
    for (const [unit, length] of units) {
      if (Math.abs(seconds) >= length) return relative.format(Math.trunc(seconds / length), unit);
    }
    return "just now";
  }

  function relativeTimes(scope) {
    for (const element of scope.querySelectorAll("time[data-relative]")) {
      const seconds = (new Date(element.dateTime).getTime() - Date.now()) / 1000;
      element.dataset.moment ||= element.textContent;
      if (Math.abs(seconds) <= near) element.textContent = inWords(seconds);
    }
  }

  // ── Clipboard ──

  async function copy(text) {
    if (navigator.clipboard && window.isSecureContext) return navigator.clipboard.writeText(text);
    // The Clipboard API is unavailable over plain HTTP, except on localhost.
    const area = document.createElement("textarea");
    area.value = text;
    area.className = "visually-hidden";
    document.body.append(area);
    area.select();
    const done = document.execCommand("copy");
    area.remove();
    if (!done) throw new Error("Copy command failed");
    return undefined;
  }

  async function copyFrom(button) {
    try {
      await copy(button.dataset.copy);
      button.dataset.copied = "";
      announce("Copied");
      window.setTimeout(() => delete button.dataset.copied, 1600);
    } catch (error) {
      toast("Could not copy to the clipboard. Select the text and copy it manually.");
    }
  }

  // ── Theme ──

  const themes = ["auto", "light", "dark"];
  const themeWords = { auto: "system", light: "light", dark: "dark" };

  function nameTheme() {
    const choice = window.gatehouseTheme.choice();
    const next = themes[(themes.indexOf(choice) + 1) % themes.length];
    for (const words of document.querySelectorAll("[data-theme-words]")) {
      words.textContent = `Theme: ${themeWords[choice]}. Change to ${themeWords[next]}`;
      words.closest("button").title = `Theme: ${themeWords[choice]}`;
    }
    return next;
  }

  // ── Forms: prevent double submission ──

  // Signing in from another tab rotates the CSRF token, which invalidates the one in this page.
  function bringTokenUpToDate(form) {
    const token = document.cookie.match(/(?:^|; )csrftoken=([^;]+)/);
    if (token && form.elements.csrfmiddlewaretoken) form.elements.csrfmiddlewaretoken.value = token[1];
  }

  function holdForm(event) {
    const form = event.target;
    // The browser would send a half-typed date as an empty field.
    const incomplete = [...form.elements].find((field) => field.validity?.badInput && field.offsetParent);
    if (incomplete) {
      event.preventDefault();
      incomplete.reportValidity();
    }
    if (event.defaultPrevented || form.method === "get") return;
    bringTokenUpToDate(form);
    if (form.hasAttribute("data-again")) return;
    if (form.dataset.sent) {
      event.preventDefault();
      return;
    }
    form.dataset.sent = "yes";
    const pressed = event.submitter;
    // Disabling the button immediately would drop its name and value from the submitted data.
    window.setTimeout(() => {
      for (const button of form.querySelectorAll("button[type=submit], button:not([type])")) button.disabled = true;
      if (pressed) pressed.setAttribute("aria-busy", "true");
    }, 0);
  }

  function releaseForm(form) {
    if (!form || !form.dataset) return;
    delete form.dataset.sent;
    for (const button of form.querySelectorAll("button:disabled")) {
      button.disabled = false;
      button.removeAttribute("aria-busy");
    }
  }

  // ── Tables ──

  function wireFilters(scope) {
    for (const box of scope.querySelectorAll("[data-filters]")) {
      const table = document.getElementById(box.dataset.filters);
      const input = box.querySelector("input");
      if (!table || !input || box.dataset.wired) continue;
      box.dataset.wired = "yes";
      box.hidden = false;
      input.addEventListener("input", () => {
        const words = input.value.trim().toLowerCase().split(/\s+/).filter(Boolean);
        let shown = 0;
        for (const row of table.querySelectorAll("tbody tr, :scope > li")) {
          const text = row.textContent.toLowerCase();
          row.hidden = !words.every((word) => text.includes(word));
          if (!row.hidden) shown += 1;
        }
        announce(`${shown} matching`);
      });
    }
  }

  // On mobile, each row becomes a card with labeled values. Explicit ARIA roles preserve the table semantics,
  // which browsers drop for `display: block`. Without JavaScript, the table scrolls horizontally.
  function stackTables(scope) {
    for (const table of scope.querySelectorAll(".gh-scroll > table.table:not([data-stacked])")) {
      table.dataset.stacked = "yes";
      const names = [...table.querySelectorAll("thead th, thead td")].map((cell) => cell.textContent.trim());
      table.setAttribute("role", "table");
      for (const part of table.querySelectorAll("thead, tbody")) part.setAttribute("role", "rowgroup");
      for (const name of table.querySelectorAll("thead th")) name.setAttribute("role", "columnheader");
      for (const row of table.rows) {
        row.setAttribute("role", "row");
        if (!row.closest("tbody")) continue;
        [...row.cells].forEach((cell, place) => {
          cell.setAttribute("role", cell.tagName === "TH" ? "rowheader" : "cell");
          if (place > 0 && names[place] && row.cells.length === names.length) cell.dataset.label = names[place];
          cell.toggleAttribute("data-blank", !cell.textContent.trim() && !cell.children.length);
        });
      }
    }
  }

  // ── Hide the mobile review bar while the review panel is visible ──

  function wireBars(scope) {
    for (const bar of scope.querySelectorAll("[data-hides-for]")) {
      const panel = document.getElementById(bar.dataset.hidesFor);
      if (!panel || bar.dataset.wired) continue;
      bar.dataset.wired = "yes";
      new IntersectionObserver((seen) => {
        bar.toggleAttribute("data-out", seen[seen.length - 1].isIntersecting);
      }, { threshold: 0.15 }).observe(panel);
    }
  }

  // ── Conditional fields, shown depending on another field (catalog/forms/conditional_fields.py) ──

  function wireBelonging(scope) {
    for (const control of scope.querySelectorAll("[data-for]")) {
      const [, name, values] = control.dataset.for.match(/^([^=]*)=(.*)$/);
      const choice = control.form && control.form.elements[name];
      if (!choice || control.dataset.wired) continue;
      control.dataset.wired = "yes";
      const unless = control.form.elements[control.dataset.unless];
      const isRuledOut = () => Boolean(unless?.type === "checkbox" ? unless.checked : unless?.value);
      const show = () => { control.closest(".gh-field").hidden = !values.split(" ").includes(choice.value) || isRuledOut(); };
      unless?.addEventListener("input", show);
      choice.addEventListener("change", show);
      show();
    }
    for (const text of scope.querySelectorAll("[data-help-for]")) {
      const [name, value] = text.dataset.helpFor.split("=");
      const choice = text.closest("form")?.elements[name];
      if (!choice || text.dataset.wired) continue;
      text.dataset.wired = "yes";
      const show = () => { text.hidden = choice.value !== value; };
      choice.addEventListener("change", show);
      show();
    }
  }

  // Announces the status of a refreshed section only when it changes.
  const said = new Map();
  function sayChanges(scope) {
    const speakers = [...scope.querySelectorAll("[data-announce]")];
    if (scope instanceof Element && scope.matches("[data-announce]")) speakers.push(scope);
    for (const speaker of speakers) {
      const words = speaker.dataset.announce;
      if (said.has(speaker.id) && said.get(speaker.id) !== words) announce(words);
      said.set(speaker.id, words);
    }
  }

  // On a narrow screen, a tab bar scrolls sideways.
  function revealCurrentTabs(scope) {
    for (const tab of scope.querySelectorAll(".gh-tabs [aria-current]")) {
      const bar = tab.closest(".gh-tabs");
      const hidden = tab.getBoundingClientRect().right - bar.getBoundingClientRect().right;
      if (hidden > 0) bar.scrollLeft += Math.ceil(hidden) + 32;
    }
  }

  function wire(scope) {
    revealCurrentTabs(scope);
    relativeTimes(scope);
    wireFilters(scope);
    stackTables(scope);
    wireBars(scope);
    wireBelonging(scope);
    sayChanges(scope);
  }

  document.addEventListener("click", (event) => {
    const button = event.target.closest("[data-copy], [data-theme-switch], [data-dialog], [data-close]");
    if (!button) return;
    if (button.hasAttribute("data-copy")) copyFrom(button);
    if (button.hasAttribute("data-theme-switch")) {
      window.gatehouseTheme.choose(nameTheme());
      nameTheme();
      announce(`Theme: ${themeWords[window.gatehouseTheme.choice()]}`);
    }
    if (button.hasAttribute("data-dialog")) document.getElementById(button.dataset.dialog).showModal();
    if (button.hasAttribute("data-close")) button.closest("dialog").close();
  });

  document.addEventListener("submit", holdForm);

  // ── Menus close on Escape and on a click elsewhere. One that holds an open dialog stays open. ──

  function closeMenus(except) {
    for (const menu of document.querySelectorAll(".gh-menu[open]:not(:has(dialog[open]))")) {
      if (menu === except) continue;
      if (menu.contains(document.activeElement)) menu.firstElementChild.focus();
      menu.open = false;
    }
  }
  document.addEventListener("click", (event) => closeMenus(event.target.closest(".gh-menu")));
  document.addEventListener("keydown", (event) => { if (event.key === "Escape") closeMenus(); });

  // ── Printing: use absolute times and expand collapsed sections ──

  window.addEventListener("beforeprint", () => {
    for (const time of document.querySelectorAll("time[data-moment]")) time.textContent = time.dataset.moment;
    for (const folded of document.querySelectorAll("main details:not([open])")) {
      folded.open = true;
      folded.dataset.unfolded = "";
    }
  });
  window.addEventListener("afterprint", () => {
    relativeTimes(document);
    for (const unfolded of document.querySelectorAll("details[data-unfolded]")) {
      unfolded.open = false;
      delete unfolded.dataset.unfolded;
    }
  });

  // ── Refresh when the user returns to the tab or navigates back ──

  const sayReturn = () => document.dispatchEvent(new CustomEvent("gatehouse:return"));
  window.addEventListener("pageshow", (event) => {
    document.querySelectorAll("form[data-sent]").forEach(releaseForm);
    const [way] = performance.getEntriesByType("navigation");
    if (event.persisted || (way && way.type === "back_forward")) sayReturn();
  });
  document.addEventListener("visibilitychange", () => { if (!document.hidden) sayReturn(); });
  // Elements that refresh on return skip polling while the tab is hidden.
  document.addEventListener("htmx:before:request", (event) => {
    if (document.hidden && event.detail.ctx.sourceElement.hasAttribute("data-while-seen")) event.preventDefault();
  });

  document.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || event.target.closest("input, textarea, select, [contenteditable]")) return;
    const target = document.querySelector(`[data-shortcut="${CSS.escape(event.key)}"]`);
    if (!target) return;
    event.preventDefault();
    target.focus();
  });

  // ── htmx ──

  // A response with status 422 contains the form with its errors.
  const isFailure = (response) => response.status >= 400 && response.status !== 422;

  document.addEventListener("htmx:config:request", (event) => {
    const { sourceElement, request } = event.detail.ctx;
    if (sourceElement.dataset.omit) request.body.delete(sourceElement.dataset.omit);
  });
  document.addEventListener("htmx:before:swap", (event) => {
    const { response } = event.detail.ctx;
    if (response.status === 204 || isFailure(response)) event.preventDefault();
  });
  document.addEventListener("htmx:after:swap", () => wire(document));
  document.addEventListener("htmx:finally:request", (event) => releaseForm(event.detail.ctx.sourceElement.closest("form")));
  document.addEventListener("htmx:response:error", (event) => {
    if (!isFailure(event.detail.ctx.response)) return;
    const { status } = event.detail.ctx.response;
    if (status === 401) sayOnce("signed-out", "Your session has ended. Sign in from another tab to continue here.");
    else if (status === 403) sayOnce("not-permitted", "You no longer have access to this content. Reload the page.");
    else if (status === 429) toast("Too many requests. Try again shortly.");
    else toast(`Could not update this page (HTTP ${status}). No changes were made. Reload the page.`);
  });
  let wasLost = false;
  document.addEventListener("htmx:error", () => {
    if (!wasLost) toast("Cannot connect to Gatehouse. This page may be out of date.");
    wasLost = true;
  });
  document.addEventListener("htmx:after:request", (event) => {
    wasLost = false;
    if (!isFailure(event.detail.ctx.response)) document.querySelectorAll("[data-once]").forEach((box) => box.remove());
  });

  // ── Initialization ──

  root.addEventListener("gatehouse:theme", nameTheme);
  nameTheme();
  wire(document);
  window.setInterval(() => relativeTimes(document), 30000);
  const wrong = document.querySelector("[data-focus]");
  if (wrong) wrong.focus();
  for (const dialog of document.querySelectorAll("dialog:has([data-focus])")) {
    dialog.closest(".gh-menu")?.setAttribute("open", "");
    dialog.showModal();
  }
})();
