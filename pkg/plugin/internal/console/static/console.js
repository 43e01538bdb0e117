// Keeps the page up to date. The server renders all HTML; this script fetches it again and patches the differences in, so that focus, text that
// is being typed and scroll positions survive.

/** @type {Record<string, string>} */
const connectionTexts = {
  live: "",
  lost: "The cluster does not answer, so this page may be out of date. Trying again…",
  closed:
    "The connection to kubectl sandbox ui is lost. Trying again… If you restarted it, open the address that it printed.",
};

/**
 * Shows a text in one of the banners, or hides it.
 * @param {string} id
 * @param {string} text
 */
function banner(id, text) {
  const element = document.getElementById(id);
  if (element && element.textContent !== text) {
    element.textContent = text;
    element.hidden = !text;
  }
}

/**
 * @param {Node} a
 * @param {Node} b
 * @returns {boolean}
 */
function correspond(a, b) {
  return (
    a.nodeName === b.nodeName &&
    (!(a instanceof Element && b instanceof Element) || a.getAttribute("id") === b.getAttribute("id"))
  );
}

/**
 * Makes the children of an element equal to those of another.
 * @param {Element} shown
 * @param {Element} wanted
 */
function patchChildren(shown, wanted) {
  let next = shown.firstChild;
  // The list is copied, because nodes are moved out of it.
  for (const child of Array.from(wanted.childNodes)) {
    let match = next;
    while (match && child instanceof Element && child.hasAttribute("id") && !correspond(match, child))
      match = match.nextSibling;
    if (!match || !correspond(match, child)) {
      shown.insertBefore(child, next);
      continue;
    }
    next = removeFrom(next, match);
    patch(match, child);
  }
  removeFrom(next, null);
}

/**
 * Removes the siblings from first up to, but not including, kept. Returns the node after kept.
 * @param {ChildNode | null} first
 * @param {ChildNode | null} kept
 * @returns {ChildNode | null}
 */
function removeFrom(first, kept) {
  while (first && first !== kept) {
    const following = first.nextSibling;
    first.remove();
    first = following;
  }
  return kept?.nextSibling ?? null;
}

/**
 * @param {Node} shown
 * @param {Node} wanted
 */
function patch(shown, wanted) {
  if (!(shown instanceof Element && wanted instanceof Element)) {
    if (shown.nodeValue !== wanted.nodeValue) shown.nodeValue = wanted.nodeValue;
    return;
  }
  if (shown.matches("[data-panel], form.search")) return; // Panels are refreshed separately, and the search belongs to the person.
  for (const name of shown.getAttributeNames()) {
    if (!wanted.hasAttribute(name) && name !== "open") shown.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) {
    if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);
  }
  patchChildren(shown, wanted);
}

/**
 * The elements that are being refreshed, and whether each must be refreshed again afterwards.
 * @type {Map<HTMLElement, boolean>}
 */
const refreshing = new Map();

/** @param {HTMLElement} element the page's content, or a panel */
async function refresh(element) {
  const running = refreshing.has(element);
  refreshing.set(element, running);
  if (running) return;
  try {
    const response = await fetch(element.dataset.panel ?? location.href);
    if (response.ok) {
      const fetched = new DOMParser().parseFromString(await response.text(), "text/html");
      patchChildren(element, fetched.getElementById("content") ?? fetched.body);
    }
  } catch {
    // The event stream reports a lost connection, and its next event tries again.
  }
  const again = refreshing.get(element);
  refreshing.delete(element);
  if (again) await refresh(element);
}

function refreshAll() {
  for (const element of document.querySelectorAll("[data-live], [data-panel]")) {
    if (element instanceof HTMLElement) void refresh(element);
  }
}

/** @type {EventSource | undefined} */
let events;

// A hidden tab gives up its stream, because a browser opens only six connections to one host.
function listen() {
  events?.close();
  if (document.hidden) return;
  events = new EventSource(document.body.dataset.events ?? "");
  events.onmessage = (event) => {
    banner("connection", connectionTexts[event.data]);
    refreshAll();
  };
  events.onerror = () => {
    if (!leaving) banner("connection", connectionTexts.closed);
  };
}

let leaving = false;

addEventListener("pageshow", () => {
  leaving = false;
  banner("busy", "");
  listen();
});
addEventListener("pagehide", () => events?.close());
document.addEventListener("visibilitychange", listen);

document.addEventListener("submit", (event) => {
  if (leaving) event.preventDefault(); // a double click
  leaving = true;
  banner("busy", event.submitter?.dataset.busy || "Working…");
});

document.addEventListener("input", (event) => {
  const form = event.target instanceof Element && event.target.closest("form.search");
  if (!(form instanceof HTMLFormElement)) return;
  const query = new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]));
  history.replaceState(null, "", `?${query}`);
  refreshAll();
});

document.addEventListener("keydown", (event) => {
  const search = document.querySelector("input[type=search]");
  if (event.key === "/" && search instanceof HTMLElement && !(event.target instanceof HTMLInputElement)) {
    event.preventDefault();
    search.focus();
  } else if (event.key === "Escape") {
    // It also stops a form that is being sent.
    leaving = false;
    banner("busy", "");
    for (const open of document.querySelectorAll("details[open]")) open.removeAttribute("open");
  }
});

// A review cannot leave out more paths than the API accepts.
document.addEventListener("change", () => {
  const most = Number(document.querySelector("[data-max-excluded]")?.getAttribute("data-max-excluded"));
  const full = document.querySelectorAll("[name=exclude]:checked").length >= most;
  for (const box of document.querySelectorAll("[name=exclude]:not(:checked)")) {
    box.toggleAttribute("disabled", full);
    box.closest("label")?.setAttribute("title", full ? `At most ${most} paths can be left out` : "");
  }
});
