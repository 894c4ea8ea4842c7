// SPDX-License-Identifier: BSD-2-Clause
"use strict";

const LOST_MS = 6000; // the daemon says a word each second
const RETRY_MS = 2000;
const HISTORY = 40; // seconds of traffic
const RECENT_MS = 300000; // failures so long before a slot's last one count with it
const SUCCEEDS_MS = 10000; // a failed task's successor is created within this time
const TROUBLES = 4; // that a service names
const DENSE = 12; // tasks on a node: with more of them a wall's screen shows them smaller

// What the daemon said last, by key (README.md).
const known = {state: new Map(), traffic: new Map(), status: new Map()};
const history = new Map(); // bytes per second, the newest last, by key of traffic
let beats = 0; // that history is as old as
let whole = false, picked = null, problem = "";

const $ = (selector, from = document) => from.querySelector(selector);
const of = kind => [...known.state].filter(([key]) => key.startsWith(kind + "/")).map(([, value]) => value);

// -- words ------------------------------------------------------------------------------------------

function size(bytes) {
	const units = ["B", "kB", "MB", "GB"];
	let unit = 0;
	for (; bytes >= 999.5 && unit < units.length - 1; unit++)
		bytes /= 1000;
	return `${bytes < 9.95 && unit ? bytes.toFixed(1) : Math.round(bytes)} ${units[unit]}/s`;
}

const lastName = image => (image || "").split("/").pop(); // without registry and path
const plural = (count, word) => `${count} ${word}${count === 1 ? "" : "s"}`;

const OVER = ["failed", "rejected", "orphaned"];
const ENDS = ["shutdown", "remove"];

// What colour a task has, and its word.
function stage(task, node) {
	if (OVER.includes(task.state))
		return ["failed", task.state];
	if (node?.state === "down")
		return ["failed", "lost"];
	if (ENDS.includes(task.desired))
		return ["draining", task.state === "running" ? "draining" : "stopping"];
	if (task.state !== "running")
		return task.follows ? ["failed", "restarting"] : ["starting", task.state];
	return task.failing ? ["failed", task.failing.ejected ? "ejected" : "failing"] : ["running", "running"];
}

// The line below a task: its own trouble, or else its predecessor's.
function why(task) {
	if (task.state === "running")
		return task.failing?.cause;
	if (OVER.includes(task.state) || (task.state === "pending" && (!task.follows || task.message?.startsWith("no suitable"))))
		return task.message;
	return task.follows;
}

const taskName = task => `${task.name}${task.slot && !task.tag ? `.${task.slot}` : ""}`;

// A task that failed is shown until another has taken its place, and of several the last. That successor shows the
// error until it runs.
function present(tasks, cluster) {
	const slots = new Map();
	for (const task of tasks) {
		const place = `${task.service}/${task.slot || task.node}`;
		slots.set(place, [...slots.get(place) || [], task]);
	}
	return [...slots.values()].flatMap(slot => {
		const failed = slot.filter(task => OVER.includes(task.state)).sort((a, b) => b.since - a.since), [last] = failed;
		const others = slot.filter(task => !OVER.includes(task.state));
		const count = failed.filter(task => last.since - task.since < RECENT_MS).length;
		for (const task of others) {
			const follows = last && task.state !== "running" && Math.abs(task.created - last.since) < SUCCEEDS_MS;
			task.follows = follows && `${count > 1 ? `${count} recent failures, last` : last.state}: ${last.message}`;
			task.failing = task.fails ?? (known.state.get(`node/${task.node}`) ?? cluster).failing?.[task.id];
		}
		const replaced = others.some(task => task.state === "running" || task.follows || task.since >= last?.since);
		return last && !replaced ? [...others, last] : others;
	});
}

// -- drawing ----------------------------------------------------------------------------------------

function set(element, name, value) {
	if (value === false || value === undefined || value === null)
		element.removeAttribute(name);
	else if (element.getAttribute(name) !== String(value))
		element.setAttribute(name, value);
}

function fill(element, fields) {
	for (const [name, text] of Object.entries(fields)) {
		const at = $(`[data-field=${name}]`, element);
		if (at.textContent !== (text || ""))
			at.textContent = text || "";
		at.hidden = !text;
	}
}

// One element for each item, in their order; those that are there stay.
function sync(list, template, items, draw) {
	const old = new Map([...list.children].map(child => [child.dataset.id, child]));
	let at = list.firstElementChild;
	for (const item of items) {
		let element = old.get(item.id);
		old.delete(item.id);
		if (!element) {
			element = $(template).content.firstElementChild.cloneNode(true);
			element.dataset.id = item.id;
		}
		if (element === at)
			at = at.nextElementSibling;
		else
			list.insertBefore(element, at);
		draw(element, item);
	}
	for (const element of old.values())
		element.remove();
}

// The last seconds, as parts of their highest: the number beside it says how much.
function spark(element, key) {
	const values = history.get(key), svg = $(".spark", element);
	svg.toggleAttribute("hidden", !values);
	if (!values)
		return;
	const highest = Math.max(...values);
	const points = values.map((value, i) => `${HISTORY - values.length + i + 1},${(10 - 10 * value / highest).toFixed(1)}`);
	set(svg.firstElementChild, "d", `M${HISTORY - values.length + 1},10L${points.join("L")}V10Z`);
}

function drawTask(element, task) {
	const node = known.state.get(`node/${task.node}`), [colour, word] = stage(task, node);
	const address = task.state === "running" && word !== "lost" && task.addresses.find(one => history.has(one)); // else it may be another's
	const rate = known.traffic.get(address), seen = [task, word, why(task), picked, rate, address && beats];
	if (element.seen?.every((one, i) => one === seen[i]))
		return; // most of a thousand are as they were
	element.seen = seen;
	const tag = task.tag || lastName(task.image).split(":")[1] || "latest";
	set(element, "data-stage", colour);
	set(element, "data-old", task.current ? null : "");
	set(element, "data-dim", picked && picked !== task.service ? "" : null);
	set(element, "title", task.image && `${task.image}${task.current ? "" : ", to be replaced"}`);
	fill(element, {
		name: taskName(task), tag, state: word,
		rate: rate ? `↓${size(rate.in)}${rate.out ? ` ↑${size(rate.out)}` : ""}` : address && size(0),
		why: why(task),
	});
	spark(element, address);
}

// Of its connections, as its own report says.
function survivalText(survival) {
	if (!survival)
		return "";
	return survival.survives ? "its connections would survive its loss" : `its connections would not survive its loss (${survival.reason})`;
}

const NODE_FAULTS = ["unreachable", "no-daemon", "down"];

function drawNode(element, node) {
	const way = `link/${node.address}`, link = known.traffic.get(way);
	const drains = node.availability !== "active";
	const own = known.state.get("cluster")?.node === node.id;
	const {holds = [], rates, survival, state: seen} = node.status ?? {};
	const state = node.state === "ready" && NODE_FAULTS.includes(seen) ? seen : node.state;
	set(element, "data-state", state !== "ready" ? "down" : drains ? "drain" : "ready");
	fill(element, {
		name: node.name, role: node.leader ? "leader" : node.role, address: node.address,
		state: state !== "ready" ? state : drains ? { drain: "draining", pause: "paused" }[node.availability] : "",
		message: node.message, announces: holds.length ? `holds ${someNames(holds)}` : "", survival: survivalText(survival),
		traffic: survival && rates && `${perSecond(rates.connections)} new, ${perSecond(rates.failures)} fail`,
		weight: node.weight === undefined ? "" : `weight ${node.weight}`,
		link: own ? "this node" : link || history.has(way) ? `→ ${size(link?.in || 0)}${link?.new ? `, ${link.new} new/s` : ""}` : "",
	});
	spark($(".link", element), way);
	sync($(".tasks", element), "#task", node.tasks, drawTask);
}

// The backends that fail, by name.
function troublesOf(service, servers, nodes) {
	return [
		...service.tasks.map(task => [task.tag ?? taskName(task), ...stage(task, nodes.get(task.node))])
			.filter(([, colour]) => colour === "failed").map(([name, , word]) => `${name} ${word}`),
		...servers.filter(server => server.service === service.name).map(server => `${server.server} ${server.state}`),
	];
}

function drawService(element, service) {
	const tasks = service.tasks.filter(task => !ENDS.includes(task.desired) && !OVER.includes(task.state));
	const wanted = service.replicas ?? tasks.length;
	const fresh = tasks.filter(task => task.current && task.state === "running").length;
	const state = service.update?.state, going = state === "updating" || state === "rollback_started";
	const stands = state === "paused" || state === "rollback_paused";
	const button = $("button", element), progress = $("progress", element);
	const running = tasks.filter(task => task.state === "running").length;
	const pool = service.status?.kind === "servers" && service.status;
	const missing = pool || service.job || going ? 0 : wanted - running;
	const troubles = [...missing > 0 ? [`${plural(missing, "task")} missing`] : [], ...service.troubles];
	set(element, "data-trouble", troubles.length || (pool && pool.level !== "ok") ? "" : null);
	fill(element, {
		name: service.name,
		count: pool ? `${pool.usable}/${pool.total}` : service.job ? plural(tasks.length, "task") : `${running}/${wanted}`,
		ports: service.ports.map(port => `${port.published}→${port.target}${port.protocol === "tcp" ? "" : "/" + port.protocol}`)
			.concat({"ipv4,ipv6": "IPv4+6", "ipv6": "IPv6"}[service.families] ?? []).join(" "),
		options: service.options,
		scaled: service.scaled ? `scaled from ${service.scaled}` : "",
		image: pool && !service.tasks.length ? "" : lastName(service.image),
		update: going ? `${state === "updating" ? "updating" : "rolling back"}: ${fresh} of ${wanted} new` : stands ? "update paused" : "",
		troubles: troubles.slice(0, TROUBLES).join(", ") + (troubles.length > TROUBLES ? `, ${troubles.length - TROUBLES} more` : ""),
		message: service.message || (stands ? service.update.message : ""),
	});
	$(".update", element).hidden = !going && !stands;
	set(progress, "max", Math.max(1, wanted));
	set(progress, "value", fresh);
	set(progress, "aria-label", `update of ${service.name}`);
	set(button, "aria-pressed", picked === service.id);
	button.onclick = () => {
		picked = picked === service.id ? null : service.id;
		redraw();
	};
}

// What there is to say where there is little to see. Texts, and commands in backquotes.
function notice(cluster, services) {
	if (problem)
		return [problem, "It is tried again every few seconds. On the node, `systemctl status fairleadd` says how its daemon is."];
	if (!whole)
		return [];
	if (cluster.error)
		return [cluster.error];
	if (cluster.state === "inactive")
		return [`${cluster.name} is in no swarm.`, "Begin one: `docker swarm init`. Or join one, with the words that " +
			"`docker swarm join-token worker` prints on a manager."];
	if (cluster.state === "active/worker")
		return [`${cluster.name} is a worker and knows its own tasks alone. The whole cluster is on the pages of its managers: ` +
			cluster.managers.map(one => one.replace(/:\d+$/, "")).join(", ")];
	if (cluster.state === "static")
		return services.length ? [] : ["No service yet.", "Add one to the mesh file, and reload the daemon."];
	if (!services.length)
		return ["No service yet.", "Apply a mesh file: `fairlead apply -f mesh.json`. Or run containers: `docker service create --name web --replicas 2 -p 8000:80 nginx`"];
	return [];
}

function drawNotice(texts) {
	const element = $("#notice"), text = texts.join("\n");
	element.hidden = !text;
	if (element.dataset.text === text)
		return;
	element.dataset.text = text;
	element.replaceChildren(...texts.map(line => {
		const paragraph = document.createElement("p");
		line.split("`").forEach((part, i) => {
			const piece = i % 2 ? document.createElement("code") : document.createTextNode("");
			piece.textContent = part;
			paragraph.append(piece);
		});
		return paragraph;
	}));
}

const byName = (a, b) => a.name.localeCompare(b.name, undefined, {numeric: true}) || a.id.localeCompare(b.id);
const bySlot = (a, b) => a.name.localeCompare(b.name) || a.slot - b.slot || a.since - b.since || a.id.localeCompare(b.id);

function draw() {
	const cluster = known.state.get("cluster") || {managers: []};
	const tasks = present(of("task"), cluster).sort(bySlot), more = known.state.get("more");
	const services = of("service").sort(byName), nodes = of("node").sort(byName);
	const status = drawStatus(), isStatic = cluster.state === "static";
	const faulty = inStatus("server").filter(server => server.faulty && server.forward).sort((a, b) => byAddress(a.server, b.server));
	const pools = [...status.services.values()].filter(service => service.kind === "servers");
	const sum = key => pools.reduce((all, pool) => all + pool[key], 0);
	const usable = pools.length ? [`${sum("usable")} of ${plural(sum("total"), "server")} usable`] : [];
	const places = new Map(nodes.map(node => [node.id, Object.assign(node, {tasks: []})]));
	const nowhere = {id: "none", name: "No node yet", state: "ready", availability: "active", tasks: []};

	if (cluster.state === "active/worker" && cluster.node)
		places.set(cluster.node, {...nowhere, id: cluster.node, name: cluster.name, role: "worker", address: cluster.address,
			tasks: []});
	for (const {id, name, address} of isStatic ? [...status.nodes.values()].sort(byName) : [])
		if (!nodes.some(node => node.name === name))
			places.set(id, {...nowhere, id, name, address, tasks: []});
	for (const node of places.values())
		node.status = status.nodes.get(node.name);
	for (const task of tasks)
		(places.get(task.node) || nowhere).tasks.push(task);
	if (!services.some(service => service.id === picked))
		picked = null;
	for (const service of services) {
		service.tasks = tasks.filter(task => task.service === service.id);
		service.troubles = troublesOf(service, faulty, places);
		service.status = status.services.get(service.name);
	}
	drawNotice([...cluster.warning && !problem ? [`${cluster.name}: ${cluster.warning}`] : [], ...notice(cluster, services)]);
	set($("#notice"), "data-trouble", cluster.warning ? "" : null);
	$("#services").hidden = !services.length;
	sync($("#services ul"), "#service", services, drawService);
	sync($("#nodes"), "#node", [...places.values()], drawNode);
	sync($("#waiting"), "#node", nowhere.tasks.length ? [nowhere] : [], drawNode);
	$("main").hidden = !places.size;
	$("#legend").hidden = !tasks.length && !pools.length;
	set(document.documentElement, "data-dense", [...places.values()].some(node => node.tasks.length > DENSE) ? "" : null);
	$("#summary").textContent = isStatic ? [cluster.name, plural(services.length, "service"), ...usable,
		...more ? [`${more} more backends are not shown`] : []].join(", ") : nodes.length ? [plural(nodes.length, "node"), plural(services.length, "service"),
		...usable, ...pools.length && !tasks.length ? [] : [`${plural(tasks.filter(task => ["running", "failing", "ejected"].includes(stage(task, places.get(task.node))[1])).length, "task")} running`],
		...more ? [`${more} more tasks are not shown`] : []].join(", ") : "";
	$("#traffic-note").textContent = pools.length && !tasks.length ? "Traffic: ↓ to a server, ↑ from it. " +
		"With dr, ipip and gue, replies bypass the node." : cluster.traffic ? `Traffic as ${cluster.name} counts it: → what it hands on to a node; ` +
		"↓ to a task, ↑ from it. Of other nodes' tasks it sees what it hands on to them." : "";
	document.title = cluster.name ? `${cluster.name} - Fairlead` : "Fairlead";
}

// At most a fifth of the time, however much there is to draw.
let drawing = false, pause = 0;
function redraw() {
	if (drawing)
		return;
	drawing = true;
	setTimeout(() => requestAnimationFrame(() => {
		const begin = performance.now();
		drawing = false;
		draw();
		pause = 4 * (performance.now() - begin);
	}), pause);
}

// -- the daemon's words -----------------------------------------------------------------------------

let source = null, heard = 0;

function take(event) {
	const map = known[event.type], said = JSON.parse(event.data);
	if (said.new)
		map.clear();
	for (const [key, value] of said.changes) {
		const id = key.split("/")[1];
		if (value === null)
			map.delete(key);
		else
			map.set(key, event.type === "state" && id ? {name: id, ...value, id} : value);
	}
	if (event.type === "state")
		whole = said.whole;
	if (event.type === "status")
		takeHistory(map.get("history"));
	hear();
	redraw();
}

function hear() {
	heard = Date.now();
	if (problem || !whole)
		return;
	set($("#connection"), "data-lost", null);
	$("#connection").textContent = "Live";
}

function beat() {
	beats++;
	for (const key of new Set([...history.keys(), ...known.traffic.keys()])) {
		const rate = known.traffic.get(key), values = history.get(key) || [];
		values.push(rate ? rate.in + (rate.out || 0) : 0);
		history.set(key, values.slice(-HISTORY));
		if (!values.some(Boolean))
			history.delete(key);
	}
	hear();
	redraw();
}

async function lose() {
	source.close();
	source = null;
	problem = `No word from this node since ${new Date(heard || Date.now()).toLocaleTimeString()}: what you see is as it was then.`;
	try { // it may say why
		const answer = await fetch("events", {signal: AbortSignal.timeout(RETRY_MS)});
		if (!answer.ok)
			problem = (await answer.json()).message;
		answer.body?.cancel();
	} catch {
		// it does not answer at all
	}
	set($("#connection"), "data-lost", "");
	$("#connection").textContent = "Not connected";
	redraw();
	setTimeout(connect, RETRY_MS);
}

function connect() {
	heard = heard || Date.now();
	const since = Date.now();
	source = new EventSource("events");
	source.onopen = () => {
		problem = "";
		hear();
	};
	source.onerror = lose;
	for (const name of Object.keys(known))
		source.addEventListener(name, take);
	source.addEventListener("beat", beat);
	const mine = source;
	const watch = setInterval(() => {
		if (source !== mine)
			clearInterval(watch);
		else if (Date.now() - Math.max(heard, since) > LOST_MS)
			lose();
	}, 1000);
}

addEventListener("keydown", event => {
	if (event.key !== "Escape")
		return;
	picked = null;
	redraw();
});
connect();
