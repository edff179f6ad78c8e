// Runs before the first paint to avoid a flash of the wrong theme and to set the time zone cookie before sign-in.
// All other scripts are deferred.
(function () {
  "use strict";
  const root = document.documentElement;
  const system = window.matchMedia("(prefers-color-scheme: dark)");
  let choice = "auto";
  try {
    choice = localStorage.getItem("gatehouse-theme") || "auto";
  } catch (error) {
    // Storage may be blocked. Fall back to the system theme.
  }

  function show(wanted) {
    const dark = wanted === "dark" || (wanted === "auto" && system.matches);
    root.dataset.themeChoice = wanted;
    root.dataset.bsTheme = dark ? "dark" : "light";
    root.dispatchEvent(new CustomEvent("gatehouse:theme", { detail: { choice: wanted, dark } }));
  }

  window.gatehouseTheme = {
    choice: () => root.dataset.themeChoice,
    choose(wanted) {
      try {
        localStorage.setItem("gatehouse-theme", wanted);
      } catch (error) {
        // Storage may be blocked. The choice then applies to this page only.
      }
      show(wanted);
    },
  };

  // Read by catalog/zones.py.
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone || "";
  document.cookie = `time_zone=${zone}; path=/; max-age=31536000; samesite=lax`;

  root.classList.add("has-scripts");
  system.addEventListener("change", () => show(root.dataset.themeChoice));
  show(choice === "light" || choice === "dark" ? choice : "auto");
})();
