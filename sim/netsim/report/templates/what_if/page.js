// The what-if page. Each change sends a question, and the server streams back HTML for the elements
// that show the answer. A new question aborts the old one, so an old answer can never arrive late.
// The page reads no value: it sends what was typed, and shows what the server has made of it.
const $ = (selector) => document.querySelector(selector);
const $$ = (selector, root = document) => [...root.querySelectorAll(selector)];
const REVISION = document.currentScript.dataset.revision;
const PLAYBACK_MS = 8000;
const TYPING_PAUSE_MS = 300;
const STATUS_BY_STAGE = {
  asking: "Simulating…",
  preview: "Showing one short run. Refining…",
  partial: "Refining…",
  final: "Finished. These figures equal those of netsim run.",
  error: "Correct the marked settings. The figures are those of the last valid ones.",
  invalid: "The figures are those of the last valid settings.",
  stopped: "The simulation was stopped before it finished, by another tab or by its time limit.",
  offline: "The server does not answer. Start netsim serve again.",
};
const form = $("#controls");
// All that the user has changed, as `WhatIfState` defines it. Only the address keeps it.
let state;
let request = new AbortController();
let animation = 0;
let typingTimer = 0;

const listFields = () => $$("[name]", form);
const getOriginal = (field) => field.defaultValue ?? $$("option[selected]", field)[0].value;

function setStage(stage) {
  // Without a part of the new answer, the figures are still those of the question before.
  const isUnanswered = stage === "stopped" && document.body.dataset.stage === "asking";
  const hasNoMarks = stage === "error" && !$(".field-error");
  document.body.dataset.stage = stage;
  $("#status").textContent = STATUS_BY_STAGE[hasNoMarks ? "invalid" : stage];
  $("#again").hidden = stage !== "stopped";
  $(".workbench").classList.toggle("stale", isUnanswered || ["asking", "error", "offline"].includes(stage));
}

// `texts` has the values that differ from the file, including those that follow from another change.
function showFields(texts) {
  for (const field of listFields()) {
    const text = state.typed[field.name] ?? texts[field.name] ?? getOriginal(field);
    if (field.value !== text) field.value = text;
    field.classList.toggle("changed", text !== getOriginal(field));
  }
}

function showErrors(errors) {
  $$(".field-error").forEach((note) => note.remove());
  for (const field of listFields()) {
    const error = errors[field.name];
    field.ariaInvalid = error ? "true" : null;
    if (!error) continue;
    const note = Object.assign(document.createElement("p"), { className: "field-error", role: "alert" });
    note.textContent = `${field.ariaLabel}: ${error}`;
    field.closest(".fields, .load").after(note);
  }
  const notes = $$(".field-error");
  (notes.find((note) => note.parentNode.contains(document.activeElement)) ?? notes[0])?.scrollIntoView({ block: "nearest" });
}

function showLoadFactor(factor) {
  const slider = $("#load-slider");
  if (!slider) return;
  slider.value = Math.log2(factor);
  slider.ariaValueText = $("#load-factor").textContent = `${+factor.toPrecision(3)}× the load in the file`;
}

function saveState(changes = {}) {
  state = { ...state, ...changes };
  history.replaceState(null, "", `#${encodeURIComponent(JSON.stringify(state))}`);
}

function dropAnswer() {
  request.abort();
  clearTimeout(typingTimer);
  cancelAnimationFrame(animation);
  saveState();
  setStage("asking");
}

async function ask(sizeGroup = null) {
  dropAnswer();
  selectedKey = null; // A new answer starts at its own bottleneck.
  const { signal } = (request = new AbortController());
  const question = { ...state, size_group: sizeGroup };
  $("#problem").replaceChildren();
  $("#changes").replaceChildren();
  $("#sizing").innerHTML = sizeGroup ? '<p class="panel">Searching for the smallest size…</p>' : "";
  try {
    const response = await fetch("/answer", { method: "POST", body: JSON.stringify(question), signal });
    if (response.status === 422 && location.hash) return location.replace(location.pathname); // A damaged address.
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

function show({ stage, html = {}, errors, texts, load_factor, state: kept }) {
  if (kept) {
    const hasLostField = Object.keys(state.typed).some((name) => !(name in kept.typed));
    saveState(kept);
    if (hasLostField) showFields({});
  }
  const focusedId = document.activeElement.id;
  for (const [id, part] of Object.entries(html)) document.getElementById(id).innerHTML = part;
  if (focusedId) document.getElementById(focusedId)?.focus({ preventScroll: true });
  if (html.map && selectedKey) showSelection();
  if (errors || texts) showErrors(errors ?? {});
  if (stage) setStage(stage);
  if (texts) showFields(texts);
  if (load_factor) showLoadFactor(load_factor);
  if (stage === "error") $("#sizing").replaceChildren();
  if ($("#problem .panel")) $("#problem").scrollIntoView({ block: "center" });
  if (html.sizing) $("#sizing").scrollIntoView({ block: "nearest" });
  if (!$("#clock")) return;
  if (html.playback && stage) $("#playback").scrollIntoView({ block: "nearest" });
  if (html.playback) play();
  else if (html.map) showTime();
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
  const isInstant = matchMedia("(prefers-reduced-motion: reduce)").matches;
  const start = performance.now() - (isInstant ? PLAYBACK_MS : 0);
  cancelAnimationFrame(animation);
  (function step() {
    const done = (performance.now() - start) / PLAYBACK_MS;
    $("#clock").value = done * $("#clock").max;
    showTime();
    if (done < 1) animation = requestAnimationFrame(step);
  })();
}

function handleClick({ target }) {
  const { verb, size, set, apply, state: changes } = target.dataset;
  if (target.id === "play") return play();
  const { load, ...fields } = state.typed;
  if (verb) state.action = [verb, target.value];
  else if (size) state.action = null;
  else if (set) state.typed[set] = target.value;
  // A recommendation comes on top of all that was typed. Only the load stays in its field.
  else if (apply) saveState({ applied: [...state.applied, { ...JSON.parse(apply), typed: fields }], typed: { ...(load && { load }) } });
  else if (target.id === "undo") state.typed = { ...state.applied.pop().typed, ...state.typed };
  else if (changes) saveState(JSON.parse(changes));
  else return;
  if (apply) $("#answer").scrollIntoView({ block: "end" });
  ask(size);
}

function handleInput({ target }) {
  if (target.id === "clock") {
    cancelAnimationFrame(animation);
    return showTime();
  }
  if (target.id === "load-slider") {
    state.typed.load = form.elements.load.value = `${+(2 ** target.value).toPrecision(4)}x`;
  } else if (target.name && form.contains(target)) {
    state.typed[target.name] = target.value;
    for (const name of JSON.parse(target.dataset.resets ?? "[]")) delete state.typed[name];
  } else return;
  dropAnswer();
  typingTimer = setTimeout(ask, target.type === "text" ? TYPING_PAUSE_MS : 0);
}

function restoreState() {
  state = { applied: [], typed: {}, was: {}, action: null };
  try {
    const saved = JSON.parse(decodeURIComponent(location.hash.slice(1)));
    state = { ...state, ...saved, typed: { ...saved.typed }, applied: Array.isArray(saved.applied) ? saved.applied : [] };
  } catch {
    // The address holds no changes.
  }
  showFields({});
  ask();
}

setInterval(async () => {
  const response = await fetch("/revision").catch(() => null);
  if (!response?.ok) return;
  if ((await response.text()) !== REVISION) location.reload();
  else if (document.body.dataset.stage === "offline") ask();
}, 1000);

if (form) {
  document.addEventListener("click", handleClick);
  document.addEventListener("input", handleInput);
  form.addEventListener("submit", (event) => event.preventDefault());
  addEventListener("hashchange", restoreState);
  restoreState();
}
