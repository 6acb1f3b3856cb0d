// Shows the rows of the table of failure modes that fit the choices above it.
"use strict";
const choices = document.getElementById("filter").elements;
const rows = [...document.querySelectorAll("#modes tbody tr")];

function fits(row) {
  const losses = row.id.split("+");
  if (losses.length === 1) losses.push("alone");
  for (const wanted of [choices.first.value, choices.second.value].filter(Boolean)) {
    if (!losses.includes(wanted)) return false;
    losses.splice(losses.indexOf(wanted), 1);
  }
  return [...row.querySelectorAll("td")].some(
    (cell) => ["", cell.dataset.function].includes(choices.function.value) && ["", cell.className].includes(choices.outcome.value),
  );
}

function show() {
  for (const row of rows) row.hidden = !fits(row);
  choices.count.value = `${rows.filter((row) => !row.hidden).length} of ${rows.length} rows`;
}

addEventListener("change", show);
addEventListener("pageshow", show);
