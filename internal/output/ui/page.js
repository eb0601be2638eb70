for (const button of document.querySelectorAll("button.copy")) {
  button.addEventListener("click", async () => {
    const code = button.previousElementSibling;
    getSelection().selectAllChildren(code);
    await navigator.clipboard.writeText(code.textContent);
    button.textContent = "Copied";
    setTimeout(() => (button.textContent = "Copy"), 2000);
  });
}
document.querySelector("button.print")?.addEventListener("click", () => print());
for (const warning of document.querySelectorAll("[data-stale]")) {
  const check = () => (warning.hidden = Date.now() < Date.parse(warning.dataset.stale));
  check();
  setInterval(check, 60000);
}
