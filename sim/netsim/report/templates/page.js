"use strict";

// A chart without a figure is already a picture.
const CHART = ".chart[data-figure]";
const charts = [...document.querySelectorAll(CHART)];
const textColor = () => getComputedStyle(document.body).getPropertyValue("--muted").trim();
const resizer = new ResizeObserver((entries) => {
  for (const { target } of entries) {
    if (target.offsetWidth) Plotly.relayout(target, size(target));
  }
});

function size(chart) {
  return { width: chart.offsetWidth, height: chart.offsetHeight };
}

function drawChart(chart) {
  if (chart.layout || chart.classList.contains("failed")) return;
  plot(chart).catch((error) => showFailure(chart, error));
}

function showFailure(chart, error) {
  resizer.unobserve(chart);
  chart.classList.add("failed", "muted");
  chart.setAttribute("role", "note");
  chart.style.minHeight = "";
  const reason = window.Plotly ? error.message : "the Plotly library is missing";
  chart.textContent = `This chart could not be drawn: ${reason}.`;
}

async function plot(chart) {
  const { data, layout } = JSON.parse(chart.dataset.figure);
  layout.font.color = textColor();
  // On a touch screen, dragging over a chart must scroll the page.
  if (matchMedia("(pointer: coarse)").matches) layout.dragmode = false;
  const drawing = Plotly.newPlot(chart, data, { ...layout, ...size(chart) }, { displayModeBar: false });
  resizer.observe(chart);
  if (layout.meta === "time") chart.on("plotly_relayout", (change) => shareZoom(chart, change));
  await drawing;
}

// Zooming into one time series shows the same interval in all the others.
function shareZoom(source, change) {
  if (!("xaxis.range[0]" in change || "xaxis.autorange" in change)) return;
  for (const chart of charts) {
    if (chart !== source && chart.layout?.meta === "time") {
      Plotly.relayout(chart, { "xaxis.range": [...source.layout.xaxis.range] });
    }
  }
}

// Charts in view are drawn before the load event, so that screenshots include them. The others
// are drawn one per task, which keeps the page responsive.
async function drawCharts() {
  for (const chart of charts) {
    if (!chart.checkVisibility()) continue;
    if (chart.getBoundingClientRect().top > innerHeight) await new Promise((r) => setTimeout(r));
    drawChart(chart);
  }
  document.documentElement.classList.add("drawn");
}

matchMedia("screen and (prefers-color-scheme: dark)").addEventListener("change", () => {
  for (const chart of charts) if (chart.layout) Plotly.relayout(chart, { "font.color": textColor() });
});
// The charts in a closed section are drawn when it is opened.
addEventListener("toggle", ({ target }) => {
  if (target.open) target.querySelectorAll(CHART).forEach(drawChart);
}, true);

// Paper cannot be clicked, so the closed sections are printed too, except for the many timelines.
addEventListener("beforeprint", () => {
  const closed = document.querySelectorAll("details:not([open], .unprinted, .timelines *)");
  for (const each of closed) each.open = true;
  charts.filter((chart) => chart.checkVisibility()).forEach(drawChart);
  const images = document.querySelectorAll(".chart .main-svg");
  for (const svg of images) {
    svg.setAttribute("viewBox", `0 0 ${svg.getAttribute("width")} ${svg.getAttribute("height")}`);
  }
  addEventListener("afterprint", () => {
    for (const each of closed) each.open = false;
    for (const svg of images) svg.removeAttribute("viewBox");
  }, { once: true });
});

// A service map that is wider than the screen starts at the bottleneck.
for (const frame of document.querySelectorAll(".service-map:has(.bottleneck)")) {
  const box = frame.querySelector(".bottleneck").getBoundingClientRect();
  frame.scrollLeft = box.left - frame.getBoundingClientRect().left - (frame.clientWidth - box.width) / 2;
}
drawCharts();
