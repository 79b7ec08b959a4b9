// Shows the details of the selected node or link. Those of a large swarm would double the size of
// the page, so they are stored compressed.
async function loadDetails(picture) {
  const bytes = Uint8Array.from(atob(picture.dataset.details), (char) => char.charCodeAt(0));
  const stream = new Response(bytes).body.pipeThrough(new DecompressionStream("deflate"));
  return new DOMParser().parseFromString(await new Response(stream).text(), "text/html");
}

document.addEventListener("click", async ({ target }) => {
  const key = target.closest("[data-select]")?.dataset.select;
  if (!key) return;
  const picture = target.closest(".network"), inspector = picture.querySelector(".inspector");
  const details = await (picture.details ??= loadDetails(picture));
  inspector.replaceChildren(details.getElementById(key).content.cloneNode(true));
  for (const each of picture.querySelectorAll("[aria-pressed]")) each.ariaPressed = null;
  for (const each of picture.querySelectorAll(`[data-select=${key}]`)) each.ariaPressed = "true";
  if (inspector.getBoundingClientRect().top > innerHeight - 100) inspector.scrollIntoView({ block: "nearest" });
});
