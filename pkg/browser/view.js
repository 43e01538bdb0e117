// The view of an enrolment: it draws the pictures of the browser in the cluster, and sends that the person's keys and clicks.
"use strict";
const $ = (id) => document.getElementById(id);
const {key, connection} = document.body.dataset;
const canvas = $("screen"), keyboard = $("keyboard");
let ended = false, deadline, pageNotice = "";

// A call gives its reply; nothing if the socket is lost.
let socket, lastID = 0;
const awaited = new Map();
function call(name, body) {
  if (socket?.readyState !== WebSocket.OPEN) return Promise.resolve();
  socket.send(JSON.stringify({id: ++lastID, call: name, ...body}));
  return new Promise((resolve) => awaited.set(lastID, resolve));
}

// Notices cover the page. A choice is a label and what it does; the last one is the default.
function notify(title, text, choices = [], prompt = false) {
  $("title").textContent = title;
  $("text").textContent = text;
  $("answer").hidden = !prompt;
  $("answer").value = "";
  $("choices").replaceChildren(...choices.map(([label, act], i) => Object.assign(document.createElement("button"), {
    textContent: label, className: i === choices.length - 1 ? "main" : "", onclick: () => { dismiss(); act?.(); },
  })));
  keyboard.disabled = true;
  $("notice").hidden = false;
  (prompt ? $("answer") : $("choices").lastChild)?.focus();
}

function dismiss() {
  if (ended) return;
  $("notice").hidden = true;
  keyboard.disabled = false;
  keyboard.focus();
}

function finish(stored, why) {
  if (ended) return;
  ended = true;
  socket.close();
  if (stored) notify("Your session is stored", `New sandboxes that use ${connection} are signed in. You can close this tab.`);
  else notify("Nothing was stored", sentence(why));
  $("notice").className = stored ? "final good" : "final";
  for (const id of ["help", "left", "done", "navigation", "screen"]) $(id).hidden = true;
}

const sentence = (text) => text.trim().replace(/^./, (first) => first.toUpperCase()) + ".";

// What the browser shows.

let waitingPicture, drawing = false;
async function draw(picture) {
  waitingPicture = picture;
  if (drawing) return;
  for (drawing = true; waitingPicture; ) {
    const image = Object.assign(new Image(), {src: "data:image/jpeg;base64," + waitingPicture});
    waitingPicture = null;
    await image.decode().catch(() => {});
    if (canvas.width !== image.width || canvas.height !== image.height) Object.assign(canvas, {width: image.width, height: image.height});
    if (image.width) canvas.getContext("2d").drawImage(image, 0, 0);
  }
  drawing = false;
}

function show(news) {
  if (news.ended) return finish(news.stored, news.ended);
  if (news.picture) draw(news.picture);
  deadline = performance.now() + news.secondsLeft * 1000;
  const url = URL.parse(news.url), host = url?.host ?? "";
  $("scheme").textContent = host ? url.protocol + "//" : "";
  $("host").textContent = host;
  $("path").textContent = host ? url.pathname + url.search + url.hash : news.url;
  $("state").textContent = news.loading ? "Loading…" : news.popup ? "A window that the site has opened" : "";

  const next = JSON.stringify([news.dialog, news.failed && !news.loading && host]);
  if (next === pageNotice) return;
  pageNotice = next;
  $("done").disabled = Boolean(news.dialog);
  if (news.dialog) {
    const answer = (accept) => () => call("dialog", {accept, text: $("answer").value});
    const cancel = news.dialog.type === "alert" ? [] : [["Cancel", answer(false)]];
    notify(`${host} says`, news.dialog.message || "Leave this page?", [...cancel, ["OK", answer(true)]], news.dialog.type === "prompt");
  } else if (news.failed && !news.loading) {
    notify(`${host} cannot be opened`, `This browser reaches only the hosts of the Connection ${connection}. If the sign-in needs this one, ` +
      "have it added to the Connection's hosts, and enrol again.\n\nIf it is among them, it does not answer, or its certificate is not trusted.",
      [["Try again", () => call("reload")], ["Go back", () => call("back")]]);
  } else dismiss();
}

function connect(failures) {
  socket = new WebSocket(location.protocol.replace("http", "ws") + "//" + location.host + location.pathname.replace(/\/?$/, "/socket"));
  socket.onopen = () => { socket.send(JSON.stringify({key})); resize(); };
  socket.onmessage = ({data}) => {
    const message = JSON.parse(data);
    failures = 0;
    if (!message.id) return show(message);
    awaited.get(message.id)(message);
    awaited.delete(message.id);
  };
  socket.onclose = () => {
    awaited.forEach((resolve) => resolve());
    awaited.clear();
    if (ended) return;
    $("state").textContent = "Connecting…";
    if (++failures === 5) {
      pageNotice = "";
      notify("The browser cannot be reached", "The enrolment has ended, or the connection to the cluster is lost. Your terminal says which. This page keeps retrying.");
    }
    setTimeout(connect, Math.min(300 * failures, 3000), failures);
  };
}

setInterval(() => {
  if (!deadline) return;
  const seconds = Math.max(Math.round((deadline - performance.now()) / 1000), 0);
  $("left").textContent = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")} left`;
  $("left").className = seconds < 60 ? "soon" : "";
}, 250);

// What the person does. One call is under way at a time, so that the events keep their order.

let queue = [], sending = Promise.resolve();
function send(event) {
  if (ended) return;
  const last = queue.at(-1), moves = (e) => e?.mouse?.type === "mouseMoved";
  if (moves(last) && moves(event) || last?.size && event.size) queue.pop();
  else if (!last) sending = sending.then(() => call("input", {events: queue.splice(0)}));
  queue.push(event);
}

const resize = () => send({size: {width: $("window").clientWidth, height: $("window").clientHeight}});
new ResizeObserver(resize).observe($("window"));

// The browser in the cluster runs on Linux, where Control does what Command does on a Mac.
const modifiers = (e) => (e.altKey ? 1 : 0) | (e.ctrlKey || e.metaKey ? 2 : 0) | (e.shiftKey ? 8 : 0);

function onKey(e) {
  const shortcut = e.metaKey || e.ctrlKey && !e.altKey; // Windows reports AltGr as Control and Alt
  const pastes = shortcut && e.key.toLowerCase() === "v" || e.shiftKey && e.key === "Insert";
  if (e.isComposing || e.keyCode === 229 || e.key === "Dead" || pastes) return; // Their text comes as input.
  e.preventDefault();
  if (e.key === "F2") return e.type === "keydown" && $("done").focus();
  const text = e.type === "keyup" || shortcut ? "" : e.key === "Enter" ? "\r" : [...e.key].length === 1 ? e.key : "";
  send({key: {
    type: e.type === "keyup" ? "keyUp" : text ? "keyDown" : "rawKeyDown", key: e.key, code: e.code, text,
    windowsVirtualKeyCode: e.keyCode, modifiers: text ? modifiers(e) & 8 : modifiers(e),
  }});
}
keyboard.onkeydown = keyboard.onkeyup = onKey;

function onText(e) {
  if (e.isComposing || !keyboard.value) return;
  send({text: keyboard.value});
  keyboard.value = "";
}
keyboard.addEventListener("input", onText);
keyboard.addEventListener("compositionend", onText);

function onMouse(e, type, more) {
  const box = canvas.getBoundingClientRect();
  send({mouse: {type, x: e.clientX - box.left, y: e.clientY - box.top, buttons: e.buttons, modifiers: modifiers(e), ...more}});
}
const button = (e) => ({button: ["left", "middle", "right"][e.button] ?? "none", clickCount: e.detail});
canvas.onpointerdown = (e) => canvas.setPointerCapture(e.pointerId);
canvas.onmousedown = (e) => { e.preventDefault(); keyboard.focus(); onMouse(e, "mousePressed", button(e)); };
canvas.onmouseup = (e) => onMouse(e, "mouseReleased", button(e));
canvas.onmousemove = (e) => onMouse(e, "mouseMoved", {button: e.buttons & 1 ? "left" : "none"});
canvas.oncontextmenu = (e) => e.preventDefault();
canvas.addEventListener("wheel", (e) => {
  e.preventDefault();
  onMouse(e, "mouseWheel", {deltaX: e.deltaX || 0.001, deltaY: e.deltaY || 0.001}); // The browser demands both, and a 0 would be left out.
}, {passive: false});

// The buttons.

async function store(accept) {
  Object.assign($("done"), {disabled: true, textContent: "Storing…"});
  await sending;
  const reply = await call("done", {accept});
  if (ended) return;
  if (!reply) notify("The session may not be stored yet", "The cluster did not answer. Press Done again.", [["OK"]]);
  else if (!reply.error) return finish(true);
  else if (reply.stillAsks) notify("Have you signed in?", "The page still asks for a password. If you store this, it replaces any earlier session.",
    [["Store anyway", () => store(true)], ["Go on signing in"]]);
  else notify("The session is not stored yet", sentence(reply.error), [["OK"]]);
  Object.assign($("done"), {disabled: false, textContent: "Done"});
}
$("done").onclick = () => store(false);
for (const id of ["back", "reload"]) $(id).onclick = () => { call(id); keyboard.focus(); };
$("answer").onkeydown = (e) => { if (e.key === "Enter") $("choices").lastChild.click(); };

keyboard.focus();
connect(0);
