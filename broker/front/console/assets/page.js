// Live updates, the theme, the menu, the search key and copying. It runs before the first paint, to set the theme.
"use strict";
{
  const POLL_MS = 2000;
  const POLL_TIMEOUT_MS = 20000;
  const root = document.documentElement;
  const dark = matchMedia("(prefers-color-scheme: dark)");
  let isPaused = false;
  let updatedAt = new Date();

  // Charts and maps draw themselves again on this event.
  const redraw = () => document.dispatchEvent(new Event("redraw"));

  const applyTheme = () => {
    root.dataset.theme = localStorage.getItem("theme") ?? (dark.matches ? "dark" : "light");
    redraw();
  };

  /**
   * Forms keep their input, and figures keep their drawing.
   * @param {Node} present
   * @param {Node} next
   * @returns {boolean} whether Idiomorph updates the node
   */
  const beforeNodeMorphed = (present, next) => {
    if (present instanceof HTMLElement && next instanceof HTMLElement && present.dataset.figure) {
      present.dataset.figure = next.dataset.figure;
      return false;
    }
    return !(present instanceof HTMLFormElement);
  };

  /** @returns {Promise<string>} the reason why the page is stale, or nothing */
  const update = async () => {
    const response = await fetch(location.href, { signal: AbortSignal.timeout(POLL_TIMEOUT_MS) });
    if (response.redirected) {
      location.assign(response.url);
      return "";
    }
    const next = new DOMParser().parseFromString(await response.text(), "text/html");
    const [present, content] = [document, next].map((page) => page.querySelector("main"));
    if (!present || !content) return `The server answers with status ${response.status}.`;
    if (next.scripts.length > document.scripts.length) location.reload();
    if (getSelection()?.isCollapsed === false) return "";
    Idiomorph.morph(present, content, { callbacks: { beforeNodeMorphed } });
    if (response.ok && !("live" in next.body.dataset)) document.getElementById("live")?.remove();
    updatedAt = new Date();
    redraw();
    return "";
  };

  const poll = async () => {
    const stale = document.getElementById("stale");
    if (!stale || !document.getElementById("live")) return;
    if (!isPaused && !document.hidden) {
      const cause = await update().catch(() => `Broker ${document.body.dataset.broker}, which served this page, does not answer.`);
      stale.textContent = cause && `${cause} The page shows the state of ${updatedAt.toLocaleTimeString()}.`;
    }
    setTimeout(poll, POLL_MS);
  };

  /** @param {HTMLButtonElement} button */
  const copy = async (button) => {
    const source = button.previousElementSibling;
    if (!source) return;
    try {
      await navigator.clipboard.writeText(source.textContent ?? "");
      button.textContent = "Copied";
    } catch {
      // A page without TLS has no clipboard.
      getSelection()?.selectAllChildren(source);
      button.textContent = "Press Ctrl-C";
    }
  };

  document.addEventListener("click", ({ target }) => {
    const button = target instanceof Element ? target.closest("button") : null;
    if (button?.id === "theme") {
      localStorage.setItem("theme", root.dataset.theme === "dark" ? "light" : "dark");
      applyTheme();
    } else if (button?.id === "live") {
      isPaused = button.classList.toggle("paused");
      button.textContent = isPaused ? "Paused" : "Live";
    } else if (button?.id === "menu") {
      button.ariaExpanded = String(document.body.classList.toggle("menu"));
    } else if (button && "copy" in button.dataset) {
      copy(button);
    }
  });

  document.addEventListener("keydown", (event) => {
    const isTyping = event.target instanceof Element && event.target.matches("input, textarea, select");
    if (event.key === "/" && !isTyping && !event.ctrlKey && !event.metaKey) {
      event.preventDefault();
      document.getElementById("search")?.focus();
    }
  });

  // A dry run or a plan is void once its options are edited.
  document.addEventListener("input", ({ target }) => {
    const confirm = document.querySelector("main form[method=post] button");
    if (target instanceof Element && target.closest("#filter") && confirm instanceof HTMLButtonElement) {
      confirm.disabled = true;
      confirm.textContent = `Choose “${document.querySelector("#filter button")?.textContent}” first`;
    }
  });

  document.addEventListener("change", ({ target }) => {
    if (!(target instanceof HTMLInputElement) || !target.files?.length) return;
    const area = target.parentElement?.querySelector("textarea");
    // Unlike File.text(), FileReader decodes UTF-16 by its byte order mark.
    const reader = new FileReader();
    reader.onload = () => area && (area.value = String(reader.result));
    reader.readAsText(target.files[0]);
  });

  document.addEventListener("DOMContentLoaded", () => {
    const address = new URL(location.href);
    const isConfirming = address.searchParams.has("done");
    if (isConfirming) {
      address.searchParams.delete("done");
      history.replaceState(null, "", address);
    }
    // The first update removes the confirmation.
    setTimeout(poll, isConfirming ? 2 * POLL_MS : POLL_MS);
  });
  dark.addEventListener("change", applyTheme);
  applyTheme();
}
