async function copyText(button) {
  const label = button.textContent;
  try {
    await navigator.clipboard.writeText(button.dataset.copy);
    button.textContent = "Copied";
    setTimeout(() => (button.textContent = label), 1500);
  } catch {
    // Browsers deny clipboard access on plain HTTP and in some sandboxed CI viewers.
    prompt("Copy this text:", button.dataset.copy);
  }
}

document.addEventListener("click", ({ target }) => {
  if (target.matches("[data-copy]")) copyText(target);
});
