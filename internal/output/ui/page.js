addEventListener("click", async ({ target: button }) => {
  if (!button.matches("button.copy")) return;
  const code = button.previousElementSibling;
  getSelection().selectAllChildren(code);
  await navigator.clipboard.writeText(code.textContent);
  button.textContent = "Copied";
  setTimeout(() => (button.textContent = "Copy"), 2000);
});
document.querySelector("button.print")?.addEventListener("click", () => print());

function warnIfStale() {
  for (const warning of document.querySelectorAll("[data-stale]")) {
    warning.hidden = Date.now() < Date.parse(warning.dataset.stale);
  }
}
warnIfStale();
setInterval(warnIfStale, 60000);

async function mainOf(address) {
  const text = await (await fetch(address)).text();
  return new DOMParser().parseFromString(text, "text/html").querySelector("main");
}

// The content is replaced only once, when the hosts have been checked, and the focus stays on the same link.
async function awaitHosts() {
  const next = await mainOf(location.href);
  if (next.querySelector("[data-pending]")) return setTimeout(awaitHosts, 1000);
  const focused = document.activeElement.closest("main a")?.getAttribute("href");
  document.querySelector("main").replaceWith(next);
  if (focused) next.querySelector(`a[href="${CSS.escape(focused)}"]`)?.focus();
  warnIfStale();
}
if (document.querySelector("[data-pending]")) awaitHosts();

for (const link of document.querySelectorAll("a[data-embed]")) {
  mainOf(link.href).then((main) => link.parentElement.replaceWith(main.querySelector(".embedded")));
}
