// SPDX-License-Identifier: MIT
// The form that adopts new machines. It uses the helpers of rack.js.
"use strict";

const BATCH = 64; // so many choices fit into one request
const ANSWER_MS = 120000;
const candidates = new Map(); // by MAC address: what was drawn, and its row
let sending; // { request, choices, count } while the server's answer is awaited

const fieldOf = (row, name) => row.querySelector(`.${name}`);
const selected = () => [...candidates.values()].filter(({ row }) => fieldOf(row, "take").checked);
const diskOf = ({ machine, row }) => machine.disks[row.querySelector("[type=radio]:checked")?.value];
const counted = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

function makeRow(machine, { name, role, isTaken }) {
  const disks = machine.disks.map((disk, i) => make("label", { class: "disk" },
    rack.adoption.installs && make("input", { type: "radio", name: machine.mac, value: i, disabled: Boolean(disk.obstacle),
      checked: !disk.obstacle && disk.id === machine.proposed }),
    make("span", {}, disk.text, " ", disk.obstacle ? make("span", { class: "dim" }, disk.obstacle)
      : make("b", { class: Boolean(disk.hash) && "contents" }, disk.contents))));
  const roles = ["control-plane", "worker"].map(one => make("option", { selected: one === role }, one));
  return make("li", {},
    make("div", {}, make("label", {}, make("input", { type: "checkbox", class: "take", checked: isTaken }), " ", make("b", {}, machine.model)),
      make("p", { class: "dim" }, `${machine.size}, ${machine.address}`), machine.nics.map(nic => make("p", { class: "dim" }, nic))),
    make("div", { class: "fields" },
      make("label", {}, "Name", make("input", { class: "host", value: name, autocomplete: "off", autocapitalize: "none", spellcheck: "false" })),
      make("label", {}, "Role", make("select", { class: "role" }, roles))),
    make("fieldset", {}, make("legend", { class: "dim" }, rack.adoption.installs ? "Disk for the OS" : "Disks"),
      disks.length ? disks : "No disk was found."));
}

// An approval is for the disks that were selected when it was given.
function summarize() {
  const chosen = selected(), erased = chosen.map(one => diskOf(one)?.hash && one.machine.mac + diskOf(one).hash).filter(Boolean);
  const approve = byId("approve");
  if (approve.value !== erased.join())
    approve.checked = false;
  approve.value = erased.join();
  approve.required = erased.length > 0;
  approve.parentNode.hidden = !erased.length;
  show("approve-text", `Permanently erase ${counted(erased.length, "disk")}`);
  show("adopt-button", `Adopt ${counted(chosen.length, "machine")}`);
  byId("adopt-button").disabled = !chosen.length || Boolean(sending);
  byId("adopt-all").checked = chosen.length > 0 && [...candidates.values()].every(one => one.machine.wasNode || fieldOf(one.row, "take").checked);
  byId("adopt-all").parentNode.hidden = candidates.size < 2;
  byId("adopt-actions").hidden = !candidates.size;
  byId("adoption").hidden = !candidates.size && !byId("adopt-answer").textContent;
}

function finish(...words) {
  sending = null;
  show("adopt-answer", words);
  summarize();
}

async function sendBatch(choices, count) {
  const request = crypto.randomUUID(), batch = choices.slice(0, BATCH);
  sending = { request, choices, count };
  setTimeout(() => sending?.request === request && finish("There is no answer yet. Check the terminal of promenade serve."), ANSWER_MS);
  show("adopt-answer", `Adding to ${rack.adoption.file}...`);
  summarize();
  const answer = await fetch(urlOf("adopt"), { method: "POST", headers: { "X-Promenade-Request": request }, body: JSON.stringify(batch) })
    .catch(() => null);
  if (!answer?.ok)
    finish(`The request failed: ${answer ? `HTTP status ${answer.status}` : "the boot server is not responding"}.`);
}

function takeAnswer({ answer, file }) {
  if (!sending || answer?.request !== sending.request)
    return;
  const { choices, count } = sending, batch = choices.slice(0, BATCH);
  if (answer.error)
    finish(count ? `Stopped after ${counted(count, "machine")}: ` : "Nothing was adopted: ", answer.error);
  else if (choices.length <= BATCH)
    finish(`Added ${counted(count + batch.length, "machine")} to ${file}.`, batch.some(one => one.role !== "worker") &&
      " A control plane keeps its current address. If you run your own DHCP server, reserve the address there." +
      " Running machines learn about the new control plane at their next netboot.");
  else if (!candidates.has(batch[0].mac)) // the server has read the file again
    sendBatch(choices.slice(BATCH), count + BATCH);
}

// A row is drawn again only when its machine reports something new, so that what the operator has entered stays.
function drawAdoption() {
  const { machines = [], installs, needsControlPlane } = rack.adoption ?? {}, macs = new Set(machines.map(machine => machine.mac));
  const taken = new Set(rack.machines.map(machine => machine.name));
  for (const [mac, { row }] of candidates) {
    taken.add(fieldOf(row, "host").value);
    if (!macs.has(mac) && candidates.delete(mac))
      row.remove();
  }
  let number = 0;
  const freeName = () => (name => taken.has(name) ? freeName() : name)(`node-${String(++number).padStart(2, "0")}`);
  for (const machine of machines) {
    const old = candidates.get(machine.mac), drawn = JSON.stringify([machine, installs]);
    if (old?.drawn === drawn)
      continue;
    const row = makeRow(machine, old ? { name: fieldOf(old.row, "host").value, role: fieldOf(old.row, "role").value, isTaken: false }
      : { name: freeName(), role: needsControlPlane && !candidates.size ? "control-plane" : "worker", isTaken: machines.length === 1 && !machine.wasNode });
    old ? old.row.replaceWith(row) : byId("candidates").append(row);
    candidates.set(machine.mac, { machine, drawn, row });
  }
  takeAnswer(rack.adoption ?? {});
  summarize();
}

function setUpAdoption() {
  byId("adopt").addEventListener("change", ({ target }) => {
    if (target.id === "adopt-all")
      candidates.forEach(({ machine, row }) => { fieldOf(row, "take").checked = target.checked && !machine.wasNode; });
    summarize();
  });
  byId("adopt").addEventListener("submit", event => {
    event.preventDefault();
    const choices = selected().map(one => ({ mac: one.machine.mac, name: fieldOf(one.row, "host").value.trim(),
      role: fieldOf(one.row, "role").value, disk: diskOf(one)?.id, hash: diskOf(one)?.hash }));
    sendBatch(choices.sort((a, b) => a.role.localeCompare(b.role)), 0);
  });
}
