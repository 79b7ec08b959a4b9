// Selecting a box of the service map, by a click or from the list, shows its callers and callees.
{
  const panel = document.getElementById("service-map");
  const frame = panel.querySelector(".service-map");
  const boxes = new Map([...frame.querySelectorAll(".item")].map((box) => [box.dataset.key, box]));
  const calls = [...frame.querySelectorAll(".call")];
  const create = (tag, properties) => Object.assign(document.createElement(tag), properties);
  const menu = create("select", { className: "filter", ariaLabel: "Select a service or workload" });
  const keys = [...boxes.keys()].sort();
  menu.append(new Option("All calls", ""), ...keys.map((key) => new Option(key.replace(":", ": "), key)));
  frame.before(menu);

  // A phone has no room for the map, so it gets the calls as a list.
  const list = create("ul", { className: "call-list" });
  for (const { dataset } of calls) {
    const [from, to] = [dataset.from, dataset.to].map((key) => boxes.get(key).dataset.name);
    const textContent = [`${from} → ${to}`, dataset.rate, dataset.errors].filter(Boolean).join(" · ");
    list.append(create("li", { textContent, className: dataset.errors ? "toned fail" : "" }));
  }
  frame.after(list);

  function listCalls(title, own, end) {
    const line = create("p");
    line.append(create("b", { textContent: `${title} ` }), own.length ? "" : "none");
    for (const { dataset } of own) {
      const text = [boxes.get(dataset[end]).dataset.name, dataset.rate, dataset.errors].filter(Boolean);
      const className = dataset.errors ? "toned fail" : "";
      const onclick = () => select(dataset[end]);
      line.append(create("button", { type: "button", textContent: text.join(" · "), className, onclick }), " ");
    }
    return line;
  }

  function select(key) {
    const incoming = calls.filter((call) => call.dataset.to === key);
    const outgoing = calls.filter((call) => call.dataset.from === key);
    const own = [...incoming, ...outgoing];
    const near = new Set([key, ...own.flatMap(({ dataset }) => [dataset.from, dataset.to])]);
    menu.value = key;
    frame.classList.toggle("has-selection", Boolean(key));
    for (const call of calls) call.classList.toggle("near", own.includes(call));
    for (const [each, box] of boxes) {
      box.classList.toggle("near", near.has(each));
      box.classList.toggle("selected", each === key);
    }
    const lines = key ? [listCalls("Called by", incoming, "from"), listCalls("Calls", outgoing, "to")] : [];
    panel.querySelector(".neighbors").replaceChildren(...lines);
  }

  menu.onchange = () => {
    select(menu.value);
    boxes.get(menu.value)?.scrollIntoView({ block: "nearest", inline: "center" });
  };
  frame.onclick = ({ target }) => {
    const key = target.closest(".item")?.dataset.key ?? "";
    select(key === menu.value ? "" : key);
  };
}
