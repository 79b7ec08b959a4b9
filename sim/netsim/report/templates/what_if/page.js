// The what-if page. Each change sends a question, and the server streams back HTML for the elements
// that show the answer. A new question aborts the old one, so an old answer can never arrive late.
const $ = (selector) => document.querySelector(selector);
const $$ = (selector, root = document) => [...root.querySelectorAll(selector)];
const REVISION = document.currentScript.dataset.revision;
const PLAYBACK_MS = 8000;
const STATUS_BY_STAGE = {
  asking: "Simulating…",
  preview: "Showing one short run. Refining…",
  partial: "Refining…",
  final: "Finished. These figures equal those of netsim run.",
  error: "Correct the settings below.",
  stopped: "The simulation was stopped before it finished, by another tab or by its time limit.",
  offline: "The server does not answer. Start netsim serve again.",
};
const form = $("#controls");
let action = null;
let request = new AbortController();
let animation = 0;

const listFields = () => $$("[name]", form);
const getOriginal = (field) => field.defaultValue ?? $$("option[selected]", field)[0].value;

function setStage(stage) {
  document.body.dataset.stage = stage;
  $("#status").textContent = STATUS_BY_STAGE[stage];
  $(".workbench").classList.toggle("stale", ["asking", "error", "offline"].includes(stage));
}

function readValues() {
  const values = {};
  for (const field of listFields()) {
    const isChanged = field.value !== getOriginal(field);
    field.classList.toggle("changed", isChanged);
    if (!isChanged) continue;
    const isNumber = field.type === "number";
    values[field.name] = field.value === "" ? null : isNumber ? field.valueAsNumber : field.value;
  }
  return values;
}

function showLoadFactor() {
  const field = form.elements.load;
  if (!field) return;
  const factor = field.value / field.defaultValue;
  $("#load-slider").value = Math.log2(factor);
  $("#load-slider").ariaValueText = $("#load-factor").textContent =
    `${+factor.toPrecision(3)}× the load in the file`;
}

async function ask(sizeGroup = null) {
  request.abort();
  selectedKey = null; // A new answer starts at its own bottleneck.
  const { signal } = (request = new AbortController());
  const question = { values: readValues(), action, size_group: sizeGroup };
  // The address keeps the changes across a reload.
  history.replaceState(null, "", `#${encodeURIComponent(JSON.stringify(question.values))}`);
  cancelAnimationFrame(animation);
  showLoadFactor();
  setStage("asking");
  $("#problem").replaceChildren();
  $("#sizing").innerHTML = sizeGroup ? '<p class="panel">Searching for the smallest size…</p>' : "";
  try {
    const response = await fetch("/answer", { method: "POST", body: JSON.stringify(question), signal });
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    for (let chunk; !(chunk = await reader.read()).done; ) {
      const lines = (rest + chunk.value).split("\n");
      rest = lines.pop();
      if (!signal.aborted) lines.forEach((line) => show(JSON.parse(line)));
    }
    if (!signal.aborted && !["final", "error"].includes(document.body.dataset.stage)) setStage("stopped");
  } catch {
    if (!signal.aborted) setStage("offline");
  }
}

function show({ stage, ...parts }) {
  const focusedId = document.activeElement.id;
  for (const [id, html] of Object.entries(parts)) document.getElementById(id).innerHTML = html;
  if (focusedId) document.getElementById(focusedId)?.focus({ preventScroll: true });
  if (parts.map && selectedKey) showSelection();
  if (stage) setStage(stage);
  if (stage === "error") $("#sizing").replaceChildren();
  if (parts.sizing) $("#sizing").scrollIntoView({ block: "nearest" });
  if (parts.playback && $("#clock")) {
    $("#playback").scrollIntoView({ block: "nearest" });
    play();
  }
}

// Puts the map into the state that the swarm had at the time on the clock.
function showTime() {
  const now = +$("#clock").value;
  const findNode = (name) => $$(".node").find((node) => node.dataset.node === name);
  const stop = (chip) => chip?.classList.add("stopped");
  const mark = (node, state) => {
    if (node) node.dataset.state = state;
    node?.querySelector(".state")?.replaceChildren(state);
  };
  $("#clock-label").textContent = `${now.toFixed(1)} s`;
  $$(".chip.good").forEach((chip) => chip.remove());
  $$(".chip.stopped").forEach((chip) => chip.classList.remove("stopped"));
  for (const node of $$(".node")) {
    mark(node, "");
    delete node.dataset.state;
  }
  for (const event of $$(".events li")) {
    const { t, what, who, on } = event.dataset;
    if (event.classList.toggle("future", t > now)) continue;
    const [verb, target] = (who ?? "").split(" ");
    if (verb === "crash" && findNode(target)) $$(".chip", findNode(target)).forEach(stop);
    if (verb === "crash" || verb === "drain") mark(findNode(target), `${verb}ed`);
    if (what === "node down") mark(findNode(who), "Down");
    if (!findNode(on)) continue;
    if (what === "running") {
      const chip = Object.assign(document.createElement("span"), { className: "chip good", textContent: who });
      chip.dataset.task = who;
      findNode(on).querySelector(".tasks")?.append(chip);
    } else if (what === "shutdown" || what === "failed") {
      stop($$(".chip:not(.stopped)", findNode(on)).find((chip) => chip.dataset.task === who));
    }
  }
}

function play() {
  const clock = $("#clock");
  const isInstant = matchMedia("(prefers-reduced-motion: reduce)").matches;
  const start = performance.now() - (isInstant ? PLAYBACK_MS : 0);
  cancelAnimationFrame(animation);
  (function step() {
    const done = (performance.now() - start) / PLAYBACK_MS;
    clock.value = done * clock.max;
    showTime();
    if (done < 1) animation = requestAnimationFrame(step);
  })();
}

function handleClick({ target }) {
  const { verb, size, set } = target.dataset;
  if (target.id === "play") return play();
  if (verb) action = [verb, target.value];
  if (size || target.id === "clear-action") action = null;
  if (set) form.elements[set].value = target.value;
  if (verb || size || set || target.id === "clear-action") ask(size);
}

function handleInput({ target }) {
  if (target.id === "clock") {
    cancelAnimationFrame(animation);
    return showTime();
  }
  if (target.id === "load-slider") {
    const load = form.elements.load;
    const value = +(load.defaultValue * 2 ** target.value).toPrecision(3);
    load.value = +target.value ? Math.min(Math.max(value, load.min), load.max) : load.defaultValue;
  }
  ask();
}

function restoreValues() {
  try {
    const values = JSON.parse(decodeURIComponent(location.hash.slice(1)));
    for (const field of listFields()) if (field.name in values) field.value = values[field.name] ?? "";
  } catch {
    // The address holds no changes.
  }
}

setInterval(async () => {
  const response = await fetch("/revision").catch(() => null);
  if (response?.ok && (await response.text()) !== REVISION) location.reload();
}, 1000);

if (form) {
  document.addEventListener("click", handleClick);
  document.addEventListener("input", handleInput);
  form.addEventListener("submit", (event) => event.preventDefault());
  form.addEventListener("reset", () => {
    action = null;
    setTimeout(ask); // The fields are reset after this event.
  });
  restoreValues();
  ask();
}
