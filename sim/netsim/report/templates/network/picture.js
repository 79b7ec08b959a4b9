// Shows the details of the selected node or link. Those of a large swarm would double the size of
// the page, so they are stored compressed.
async function loadDetails(picture) {
  const bytes = Uint8Array.from(atob(picture.dataset.details), (char) => char.charCodeAt(0));
  const stream = new Response(bytes).body.pipeThrough(new DecompressionStream("deflate"));
  return new DOMParser().parseFromString(await new Response(stream).text(), "text/html");
}

let selectedKey = null;

async function showSelection() {
  const picture = document.querySelector(".network");
  const details = await (picture.details ??= loadDetails(picture));
  const template = details.getElementById(selectedKey);
  if (!template) return;
  picture.querySelector(".inspector").replaceChildren(template.content.cloneNode(true));
  for (const each of picture.querySelectorAll("[aria-pressed]")) each.ariaPressed = null;
  for (const each of picture.querySelectorAll(`[data-select=${selectedKey}]`)) each.ariaPressed = "true";
}

document.addEventListener("click", async ({ target }) => {
  const part = target.closest("[data-select]");
  if (!part) return;
  selectedKey = part.dataset.select;
  await showSelection();
  const inspector = document.querySelector(".inspector");
  if (inspector.getBoundingClientRect().top > innerHeight - 100) inspector.scrollIntoView({ block: "nearest" });
});
