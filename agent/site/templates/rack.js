// SPDX-License-Identifier: MIT
// Draws rack.json (page.md). Anybody on the boot network can write most of its texts, so that they become text nodes
// and nothing else. The page's Content-Security-Policy lets no string become markup.
"use strict";

const PAUSE_MS = 2000, STALE_MS = 15000;
const NAMES_SHOWN = 8;
const FEW = 12; // so many machines get a line each
const WORDS = {
  ready: "ready", working: "working", waiting: "waiting", held: "held", silent: "silent", unseen: "never seen",
};

const byId = id => document.getElementById(id);
let rack, renewedAt = Date.now(), asked, stop; // stop: the machine at which the Tab key enters them

function make(tag, attributes, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (name === "style")
      Object.entries(value).forEach(pair => element.style.setProperty(...pair));
    else if (value !== false)
      element.setAttribute(name, value);
  }
  element.append(...children.flat().filter(child => child || child === 0));
  return element;
}

// Changes only what differs, so that focus, selection and what a screen reader reads stay where they are.
function update(parent, fresh) {
  fresh.forEach((node, i) => {
    const old = parent.childNodes[i];
    if (!old) {
      parent.append(node);
    } else if (old.nodeName !== node.nodeName || node.nodeType === Node.TEXT_NODE) {
      if (!old.isEqualNode(node))
        old.replaceWith(node);
    } else if (!old.isEqualNode(node)) {
      for (const name of new Set([...old.getAttributeNames(), ...node.getAttributeNames()])) {
        if (name === "style")
          old.style.cssText = node.style.cssText;
        else if (node.hasAttribute(name))
          old.setAttribute(name, node.getAttribute(name));
        else if (name !== "open")
          old.removeAttribute(name);
      }
      update(old, [...node.childNodes]);
    }
  });
  while (parent.childNodes.length > fresh.length)
    parent.lastChild.remove();
}

function show(id, ...children) {
  const element = byId(id), fresh = [...make("div", {}, ...children).childNodes];
  update(element, fresh);
  if (element.parentNode.nodeName === "SECTION")
    element.parentNode.hidden = !fresh.length;
}

function duration(seconds) {
  const [size, unit] = [[86400, "d"], [3600, "h"], [60, "min"]].find(([size]) => seconds >= 2 * size) ?? [1, "s"];
  return `${seconds < 10 && seconds % 1 ? seconds.toFixed(1) : Math.max(0, Math.round(seconds / size))} ${unit}`;
}

function names(list) {
  const link = name => make("a", { class: "name", href: `#${name}` }, name), rest = list.slice(NAMES_SHOWN);
  return make("div", {}, list.slice(0, NAMES_SHOWN).map(link),
    rest.length > 0 && make("details", {}, make("summary", {}, `${rest.length} more`), rest.map(link)));
}

// The manual explains the agent's codes. The others only repeat the text, and are for the metrics.
const codeOf = ({ code, text }) => code?.startsWith("E_") && !text.includes(code) && code;

function causes(states) {
  const rank = cause => cause.code === "RELEASE" ? -1 : states.indexOf(cause.state);
  return rack.causes.filter(cause => states.includes(cause.state))
    .sort((a, b) => rank(a) - rank(b) || b.machines.length - a.machines.length)
    .map(cause => make("li", { class: `cause ${cause.state}` },
      make("b", { class: "count" }, cause.machines.length, make("span", { class: "unseen-text" }, ` ${WORDS[cause.state]}: `)),
      make("div", {}, make("p", {}, make("b", {}, cause.text), " ", codeOf(cause) && make("code", { class: "dim" }, cause.code)),
        !cause.text.endsWith(cause.remedy) && make("p", {}, cause.remedy), names(cause.machines)),
      make("span", { class: "dim" }, cause.since > 0 && `for ${duration(rack.now - cause.since)}`)));
}

function square(state, percent) {
  return make("span", { class: `cell ${state}`, "aria-hidden": true, style: percent ? { "--full": `${percent}%` } : {} });
}

const saying = machine => machine.text + (machine.percent ? `, ${machine.percent} %` : "");

// Names that differ in their last number alone are one rack.
function racks(chosen) {
  const isFew = rack.machines.length <= FEW, groups = new Map();
  const entry = rack.machines.some(machine => machine.name === stop) ? stop : chosen?.name;
  for (const machine of rack.machines) {
    const label = `${machine.name}: ${WORDS[machine.state]}. ${saying(machine)}`;
    const key = isFew ? "" : machine.name.match(/^(.*)[-.][a-z]*\d+$/)?.[1] ?? machine.name.match(/^(.*\D)\d+$/)?.[1] ?? "others";
    if (!groups.has(key))
      groups.set(key, []);
    groups.get(key).push(make("li", {}, make("a", {
      href: `#${machine.name}`, title: label, "aria-label": label,
      tabindex: machine.name === entry ? 0 : -1, "aria-current": machine === chosen,
    }, square(machine.state, machine.percent),
    isFew ? [make("b", {}, machine.name), make("span", { class: "dim" }, saying(machine))] : [])));
  }
  return [...groups].map(([name, items]) => make("div", { class: "card" },
    name && make("h3", { class: "dim" }, name), make("ul", { class: isFew && "few" }, items)));
}

function timeline(machine) {
  const stages = machine.timeline.filter(([, from, to]) => to > from || machine.state !== "ready");
  const all = stages.at(-1)?.[2];
  return stages.length > 0 && make("table", { class: "stages" }, make("caption", {}, `Last boot: ${duration(all)}`),
    make("tbody", {}, stages.map(([name, from, to], i) => make("tr", {}, make("th", { scope: "row" }, name),
      make("td", { class: "span", "aria-hidden": true }, make("i", {
        class: i === stages.length - 1 ? machine.state : name === "failed tries" ? "held" : "ready",
        style: { "margin-left": `${99 * from / (all || 1)}%`, width: `${99 * (to - from) / (all || 1)}%` },
      })), make("td", {}, duration(to - from))))));
}

function detail(machine) {
  const rows = [
    ["state", WORDS[machine.state] + (machine.since ? `, for ${duration(rack.now - machine.since)}` : "")],
    ["status", saying(machine) + (codeOf(machine) ? ` (${machine.code})` : "")], ["evidence", machine.evidence],
    ["what to do", machine.remedy], ["next attempt", machine.retry > rack.now && `in ${duration(machine.retry - rack.now)}`],
    ["last message", machine.last], ["warning", machine.warning], ["power", machine.power], ["BMC", machine.bmc],
    ["last contact", machine.heard && `${duration(rack.now - machine.heard)} ago`], ["product", machine.product],
    ["OS", machine.os], ["image age", machine.osDate && `${duration(rack.now - machine.osDate)}, by its newest package`], ["mirror", machine.mirror],
    ["serial", machine.serial], ["UUID", machine.uuid], ["address", [machine.address, machine.mac].filter(Boolean).join(", ")],
    ...machine.nics.map(([name, ...rest]) => [name, rest.filter(Boolean).join(", ")]),
  ];
  return [make("h3", {}, square(machine.state, machine.percent), machine.name),
    make("dl", {}, rows.filter(row => row[1]).flatMap(([name, value]) => [make("dt", {}, name), make("dd", {}, value)])),
    timeline(machine)];
}

function nics() {
  const head = ["driver and PCI ID", "firmware", "cards", "unhealthy"].map(name => make("th", { scope: "col" }, name));
  const rows = [...rack.nics].sort((a, b) => b.unhealthy / b.count - a.unhealthy / a.count || b.count - a.count);
  return rows.length > 0 && make("table", {}, make("thead", {}, make("tr", {}, head)), make("tbody", {}, rows.map(row =>
    make("tr", {}, make("td", {}, row.model), make("td", {}, make("code", {}, row.firmware || "unknown")), make("td", {}, row.count),
      make("td", {}, row.unhealthy ? [make("b", {}, row.unhealthy), ` ${Object.keys(row.codes).join("; ")}`, names(row.machines)]
        : make("span", { class: "dim" }, "none"))))));
}

const sentence = text => `${text[0].toUpperCase()}${text.slice(1)}.`;

function expiryWarnings(certificates) {
  return certificates.filter(one => one.warning).map(one =>
    make("li", { class: `cause ${one.expires > rack.now ? "waiting" : "held"}` }, make("b", { class: "count", "aria-hidden": true }, "!"),
      make("div", {}, make("p", {}, sentence(one.text)), one.machine && names([one.machine])),
      make("span", { class: "dim" }, one.expires > rack.now && `in ${duration(one.expires - rack.now)}`)));
}

function sharedNames({ sharedNames: groups = [] }) {
  return groups.map(({ file, machines }) => make("li", { class: "cause held" }, make("b", { class: "count" }, machines.length),
    make("div", {}, make("p", {}, "These machines have the same name in ", make("code", {}, file), ", so a storage server takes them for one."),
      make("p", { class: "dim" }, "On all but one, drain the node, empty that file, and netboot the machine. Then give the storage server the new name."),
      names(machines))));
}

function siteWarning({ siteWarning: text }) {
  return text ? [make("li", { class: "cause held" }, make("b", { class: "count" }, "!"), make("div", {}, make("p", {}, sentence(text))))] : [];
}

function refusal({ clusterFile: { state, text } = {} }) {
  const advice = state === "refused" ? "The saved cluster file is not in effect. Its previous version is served until this is corrected."
    : "A part of the saved cluster file is not in effect.";
  return text ? [make("li", { id: "refused", class: "cause held" }, make("b", { class: "count" }, "!"),
    make("div", {}, make("p", {}, make("b", {}, advice)), make("p", {}, text)))] : [];
}

function downloads({ clusterFile = {}, progress }) {
  const isPending = clusterFile.state === "pending";
  if (!isPending && !progress)
    return [];
  return [make("li", { id: "progress", class: "cause waiting" }, make("b", { class: "count" }, "\u2193"),
    make("div", {}, make("p", {}, make("b", {}, "Downloading. "),
      isPending ? "The saved cluster file takes effect when its downloads and charts are ready." : "The cluster file is in effect meanwhile."),
      progress && make("p", {}, `${progress.done} of ${progress.total} files, ${(progress.bytes / 2 ** 20).toFixed(1)} MiB written`)))];
}

function unapplied({ machines, addons = [], onChange }) {
  const behind = machines.filter(machine => machine.behind).map(machine => machine.name);
  const item = (count, ...content) => make("li", { class: "cause waiting" }, make("b", { class: "count" }, count), make("div", {}, ...content));
  return [behind.length > 0 && item(behind.length, make("p", {}, `Behind the cluster file${onChange ? "" : " until the next reboot"}.`), names(behind)),
    addons.length > 0 && item(addons.length, make("p", {}, "The add-ons differ from the cluster file:"),
      addons.map(text => make("p", {}, text)))].filter(Boolean);
}

function rollouts({ rollouts: all = [], machines, now }) {
  const held = new Set(machines.filter(machine => machine.state === "held").map(machine => machine.name));
  const group = (text, list) => list.length > 0 && [make("p", { class: "dim" }, text), names([...list].sort())];
  return all.map(({ time, keys, done, waiting, skipped }) => {
    const state = waiting.some(name => held.has(name)) ? "held" : waiting.length > 0 ? "waiting" : "ready";
    return make("li", { class: `cause ${state}` },
      make("b", { class: "count" }, `${done.length}/${done.length + waiting.length + skipped.length}`),
      make("div", {}, make("p", {}, make("code", {}, keys.join(", "))), group("Applied on:", done),
        group("Held on:", waiting.filter(name => held.has(name))), group("Not yet on:", waiting.filter(name => !held.has(name))),
        group("Replaced by a later change on:", skipped)),
      make("span", { class: "dim" }, `${duration(now - time)} ago`));
  });
}

function expiries([earliest, ...rest]) {
  return earliest ? [make("p", {}, make("b", {}, "Earliest expiry: "), `${earliest.text}.`),
    rest.length > 0 && make("details", {}, make("summary", {}, `${rest.length} more`), rest.map(one => make("p", {}, sentence(one.text))))] : [];
}

function draw() {
  const { machines, counts, certificates = [] } = rack, states = Object.keys(WORDS).filter(state => counts[state]);
  const chosen = machines.find(machine => `#${machine.name}` === location.hash) ??
    ["held", "silent", "working"].map(state => machines.find(machine => machine.state === state)).find(Boolean) ?? machines[0];
  const warnings = [...refusal(rack), ...siteWarning(rack), ...sharedNames(rack), ...expiryWarnings(certificates)], needy = counts.held + counts.silent + warnings.length;
  document.title = `${needy ? `(${needy}) ` : ""}${counts.ready}/${machines.length} ready: ${rack.name}`;
  show("done", machines.length ? `${counts.ready} of ${machines.length} machines are ready` : "No machine has been adopted yet");
  show("site", rack.name, rack.version && `, Kubernetes ${rack.version}`);
  show("bar", states.map(state => make("i", { class: state, style: { "flex-grow": counts[state] } })));
  show("legend", states.map(state => make("li", {}, square(state), make("b", {}, counts[state]), ` ${WORDS[state]}`)));
  show("needs", causes(["held", "silent"]), warnings);
  show("waits", downloads(rack), causes(["waiting", "unseen"]), unapplied(rack));
  show("racks", racks(chosen));
  show("detail", chosen ? detail(chosen) : []);
  show("rollouts", rollouts(rack));
  show("certificates", expiries(certificates));
  show("nics", nics());
  drawAdoption();
  show("next", "The cluster is up. On the boot server, type: ", make("code", {}, rack.next));
  byId("next").hidden = !rack.next;
  const strangers = rack.strangers.filter(line => !candidates.has(line.match(/"(.*?)"/)[1]));
  show("strangers", strangers.length ? [make("p", {}, "Copy these lines into the cluster file under ", make("code", {}, "machines:"),
    " and edit the names. Any device on the network can appear here."), make("pre", { tabindex: 0 }, strangers.join("\n"))] : []);
  if (asked && rack.answer?.request === asked)
    show("answer", rack.answer.text);
  byId("release").hidden = !asked && !rack.causes.some(cause => cause.code === "RELEASE");
}

// The ages are those of the server's clock, which need not be the browser's. fetch() refuses a URL with a password.
const urlOf = name => location.origin + location.pathname.replace(/[^/]*$/, name);

async function refresh() {
  let problem = "'promenade serve' is not running, or is busy with a download";
  try {
    const answer = await fetch(urlOf("rack.json"), { signal: AbortSignal.timeout(STALE_MS) });
    if (answer.status === 401)
      problem = "The password has changed: reload the page";
    else if (answer.status !== 404 && !answer.ok)
      throw new Error(`HTTP status ${answer.status}`);
    const fresh = answer.ok ? await answer.json() : rack;
    if (fresh)
      renewedAt = Date.now() - Math.max(0, Date.parse(answer.headers.get("Date")) - 1000 * fresh.now);
    rack = fresh;
  } catch (error) {
    problem = `The boot server is not responding (${error.message})`;
  }
  setTimeout(refresh, PAUSE_MS);
  if (rack)
    draw();
  byId("stale").hidden = Date.now() - renewedAt < STALE_MS;
  show("stale", `${problem}. This page is out of date.`);
  if (!byId("stale").hidden)
    document.title = "Out of date";
}

byId("release").addEventListener("submit", async event => {
  event.preventDefault();
  asked = crypto.randomUUID();
  show("answer", "The code is being checked.");
  const headers = { "X-Promenade-Code": byId("code").value.replace(/\s/g, ""), "X-Promenade-Request": asked };
  const answer = await fetch(urlOf("release"), { method: "POST", headers }).catch(() => null);
  if (answer?.ok)
    byId("code").value = "";
  else
    show("answer", `The code could not be submitted: ${answer ? `HTTP status ${answer.status}` : "the boot server is not responding"}.`);
});

byId("racks").addEventListener("keydown", event => {
  const links = [...byId("racks").querySelectorAll("a")], at = links.indexOf(event.target);
  const column = links.filter(link => link.offsetLeft === event.target.offsetLeft), row = column.indexOf(event.target);
  const next = {
    ArrowLeft: links[at - 1], ArrowRight: links[at + 1], ArrowUp: column[row - 1], ArrowDown: column[row + 1],
    Home: links[0], End: links.at(-1),
  }[event.key];
  if (!next || event.altKey)
    return;
  event.preventDefault();
  stop = next.hash.slice(1);
  links[at].tabIndex = -1;
  next.tabIndex = 0;
  next.focus();
});

byId("one").addEventListener("keydown", event => {
  if (event.key === "Escape")
    byId("racks").querySelector("[aria-current]").focus();
});

function choose() {
  stop = location.hash.slice(1);
  if (!rack)
    return;
  draw();
  byId("one").focus();
}

addEventListener("hashchange", choose);
// A link to the machine that is chosen already changes no hash.
addEventListener("click", event => {
  if (event.target.closest("a")?.hash === location.hash)
    choose();
});

setUpAdoption();
refresh();
