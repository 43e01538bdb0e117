// Gives a part of a page's visible text. It numbers what can be clicked or typed into, and keeps those elements for the next action.
({offset, limit}) => {
  const elements = (window[Symbol.for("omnia.elements")] = []);
  const usable = "a[href], button, input, select, textarea, summary, [contenteditable=true], [role=button], [role=link], [role=checkbox], [role=tab], [role=menuitem]";
  const describe = (e) => {
    const name = (e.ariaLabel || e.labels?.[0]?.innerText || (e.options ? "" : e.innerText) || e.placeholder || e.title || e.name || "").trim();
    let more = "";
    if (e.options) more = " options " + JSON.stringify([...e.options].map((o) => o.text)) + " chosen " + JSON.stringify(e.selectedOptions[0]?.text ?? "");
    else if (e.type === "checkbox" || e.type === "radio") more = e.checked ? " checked" : "";
    else if (e.value && e.type !== "password") more = " value " + JSON.stringify(e.value);
    else if (e.href) more = " " + e.href;
    return ` [${elements.push(e)}] ${e.role || (e.href ? "link" : e.type) || e.localName} ${JSON.stringify(name)}${more} `;
  };
  const text = (node) => {
    if (node.nodeType === Node.TEXT_NODE) return node.data.replace(/\s+/g, " ");
    if (node.nodeType !== Node.ELEMENT_NODE) return "";
    const display = getComputedStyle(node).display;
    if (display !== "contents" && !node.checkVisibility({visibilityProperty: true})) return "";
    const children = node.assignedNodes?.({flatten: true}) ?? (node.shadowRoot ?? node).childNodes;
    const inner = node.matches(usable) ? describe(node) : node.alt || [...children].map(text).join("");
    if (display === "table-cell") return inner + " | ";
    return /^(inline|contents)/.test(display) && node.localName !== "br" ? inner : "\n" + inner + "\n";
  };
  const all = text(document.body ?? document.documentElement).replace(/ *\n\s*/g, "\n").replace(/ +/g, " ").trim();
  const rest = all.length > offset + limit ? `\n… read_page with offset ${offset + limit} gives more.` : "";
  return `Title: ${document.title.slice(0, 200)}\n\n${all.slice(offset, offset + limit)}${rest}`;
}
