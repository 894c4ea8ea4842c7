// SPDX-License-Identifier: BSD-2-Clause
// Draws what `fairlead status` prints: the verdict, the plots and the servers (status.h). page.js has the rest, and calls this.
"use strict";

const PLOT_SECONDS = 300;
const CARDS = 12; // of a service; its other servers are small squares

const inStatus = kind => [...known.status].filter(([key]) => key.startsWith(kind + "/")).map(([id, value]) => Object.assign(value, {id}));
const perSecond = rate => `${rate > 0 && rate < 10 ? rate.toFixed(1) : Math.round(rate).toLocaleString("en")}/s`;

function someNames(names) {
	return names.slice(0, 3).join(", ") + (names.length > 3 ? ` and ${names.length - 3} more` : "");
}

// -- the verdict ------------------------------------------------------------------------------------

const SURVIVAL = new Map([[true, "Connections would survive the loss of a node."], [false, "Connections would not survive the loss of a node."]]);

function drawProblem(element, {level, text, nodes, cure}) {
	set(element, "data-level", level);
	fill(element, {level, text: text + (nodes.length ? ` (on ${someNames(nodes)})` : ""), cure});
}

function drawVerdict(status) {
	const section = $("#verdict");
	section.hidden = !status;
	if (!status)
		return;
	const count = status.problems.length + status.more_problems;
	set(section, "data-level", problem ? "unknown" : status.level); // an old verdict must not look green
	fill($("p", section), {
		verdict: problem ? "Unknown" : {ok: "OK", warning: "Warning", critical: "Critical"}[status.level],
		facts: [count ? `${plural(count, "problem")}.` : "No problem.", SURVIVAL.get(status.survives),
			status.more_problems && `The first ${status.problems.length} are shown.`].filter(Boolean).join(" "),
	});
	sync($("ul", section), "#problem", status.problems.map((one, i) => ({...one, id: String(i)})), drawProblem);
}

// -- the plots --------------------------------------------------------------------------------------

const PLOTS = [
	{id: "connections", name: "New connections", series: ["connections"], text: perSecond},
	{id: "failures", name: "Failed handshakes and refused clients", series: ["failures"], text: perSecond},
	{id: "bytes", name: "Traffic, out and in", series: ["bytes_out", "bytes_in"], text: bytes => size(bytes)},
];
const SERIES = PLOTS.flatMap(plot => plot.series);

let plotted = null; // {time, complete, SERIES...}, the newest last

// A node that is lost takes its past along, so a history without it only continues the one that the page has.
function takeHistory(history) {
	if (!history || history.time === plotted?.time)
		return;
	const fresh = history.time - plotted?.time, continues = plotted && fresh > 0;
	const before = plotted;
	plotted = {...history, lacksUntil: history.complete ? before?.lacksUntil : history.time + PLOT_SECONDS};
	if (!continues || !(history.time < plotted.lacksUntil))
		return;
	for (const name of SERIES)
		plotted[name] = [...before[name], ...history[name].slice(-fresh)].slice(-PLOT_SECONDS);
}

// 1, 2 or 5 times a power of ten.
function roundUp(value) {
	const power = 10 ** Math.floor(Math.log10(Math.max(value, 1)));
	return [1, 2, 5, 10].map(factor => factor * power).find(round => round >= value);
}

function area(values, top) {
	const first = PLOT_SECONDS - values.length;
	const steps = values.map((value, i) => `V${(100 - 100 * value / top).toFixed(1)}H${first + i + 1}`);
	return values.some(Boolean) ? `M${first},100${steps.join("")}V100` : "";
}

function drawPlot(element, plot) {
	const series = plot.series.map(name => plotted[name]), top = roundUp(Math.max(0, ...series.flat()));
	const now = series.map(values => plot.text(values.at(-1) ?? 0)).join(" and ");
	fill(element, {name: plot.name, now, top: plot.text(top)});
	set($("svg", element), "aria-label", `${plot.name} in the last five minutes: at most ${plot.text(Math.max(0, ...series.flat()))}`);
	element.querySelectorAll("path").forEach((path, i) => set(path, "d", series[i] ? area(series[i], top) : ""));
}

function drawPlots(hasServices) {
	$("#plots").hidden = !plotted || !hasServices;
	if (!plotted)
		return;
	const counted = inStatus("node").filter(node => node.rates).map(node => node.name).sort();
	$("#plots-title").textContent = plotted.complete ? "The last five minutes" : `The last five minutes, now only of ${someNames(counted)}`;
	sync($("#plots ul"), "#plot", PLOTS, drawPlot);
}

// -- the servers ------------------------------------------------------------------------------------

const SERVER_STAGES = {active: "running", starting: "starting", standby: "standby", drain: "draining", down: "draining"};

function health(server) {
	const since = new Date(server.since), today = since.toDateString() === new Date().toDateString();
	return server.health && `${server.health} since ${today ? since.toLocaleTimeString() : since.toLocaleString()}`;
}

// Why it is not usable, and where, if only some directors say so.
function serverReason(server, directors) {
	const where = server.nodes.length && server.nodes.length < directors ? ` (on ${someNames(server.nodes)})` : "";
	if (!server.reason)
		return health(server);
	return (server.state === "failed" ? `${health(server)}: ` : "") + server.reason + where;
}

function drawServer(element, server, directors) {
	const {bytes_in, bytes_out, connections, failures} = server.rates;
	set(element, "data-stage", SERVER_STAGES[server.state] || "failed");
	fill(element, {
		name: server.server, state: server.state, why: serverReason(server, directors),
		facts: `${server.forward}, weight ${server.weight}${server.backup ? ", backup" : ""}`,
		active: `${server.open} open` + (connections ? `, ${perSecond(connections)} new` : "") + (failures ? `, ${perSecond(failures)} fail` : ""),
		rate: bytes_in && `↓${size(bytes_in)}${bytes_out ? ` ↑${size(bytes_out)}` : ""}`,
	});
}

function drawSquare(element, server, directors) {
	if (element.seen === server)
		return; // most of a thousand are as they were
	element.seen = server;
	set(element, "data-stage", SERVER_STAGES[server.state] || "failed");
	set(element, "title", [`${server.server}: ${server.state}`, server.reason && serverReason(server, directors), `${server.open} open`]
		.filter(Boolean).join(", "));
}

// Few servers are all cards. Of many, those that are not usable are, and each has a square.
function drawPool(element, pool) {
	const isMany = pool.total > CARDS, hidden = pool.total - pool.servers.length;
	const unusable = pool.servers.filter(server => server.reason).sort((a, b) => b.faulty - a.faulty);
	const cards = isMany ? unusable.slice(0, CARDS) : pool.servers;
	set(element, "data-dim", picked && known.state.get(`service/${picked}`)?.name !== pool.name ? "" : null);
	fill($(".heading", element), {
		name: pool.name,
		facts: `${pool.usable} of ${plural(pool.total, "server")} usable, ${pool.open} open, ${perSecond(pool.rates.connections)} new`,
		more: [unusable.length > cards.length && isMany && `${unusable.length - cards.length} more are not usable`,
			hidden > 0 && `${hidden} are not shown`].filter(Boolean).join("; "),
	});
	sync($(".tasks", element), "#server", cards, (card, server) => drawServer(card, server, pool.directors));
	sync($(".squares", element), "#square", isMany ? pool.servers : [], (square, server) => drawSquare(square, server, pool.directors));
}

const byAddress = new Intl.Collator(undefined, {numeric: true}).compare;

function drawServers(services) {
	const pools = new Map(services.filter(service => service.kind === "servers").map(service => [service.name, {...service, servers: []}]));
	const servers = inStatus("server").filter(server => server.forward).sort((a, b) => byAddress(a.server, b.server));
	for (const server of servers)
		pools.get(server.service)?.servers.push(server);
	$("#servers").hidden = !pools.size;
	$("#legend [data-stage=standby]").hidden = !servers.some(server => server.backup);
	sync($("#servers ul"), "#pool", [...pools.values()].sort((a, b) => byAddress(a.name, b.name)), drawPool);
}

// Returns the services and the nodes, each by name.
function drawStatus() {
	const services = inStatus("service"), named = rows => new Map(rows.map(row => [row.name, row]));
	drawVerdict(known.status.get("status"));
	drawPlots(services.length);
	drawServers(services);
	return {services: named(services), nodes: named(inStatus("node"))};
}
