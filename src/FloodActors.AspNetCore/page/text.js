"use strict";
// DOM and formatting helpers. Data from peers is always rendered as text nodes, never as markup.
const byId = id => document.getElementById(id);
const make = (tag, text, className) => {
  const e = document.createElement(tag);
  if (text !== undefined) e.textContent = text;
  if (className) e.className = className;
  return e;
};
const makeSvg = (tag, attributes, text) => {
  const e = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const name in attributes) e.setAttribute(name, attributes[name]);
  if (text !== undefined) e.textContent = text;
  return e;
};
const number = n => n.toLocaleString("en");
const count = (n, what) => number(n) + " " + what + (n === 1 ? "" : "s");
const perSecond = rate => rate >= 10 || rate === 0 ? number(Math.round(rate)) : rate.toFixed(1);
const clock = time => new Date(time).toLocaleTimeString([], { hourCycle: "h23" });

/** Replaces bidirectional and control characters with visible symbols. Line breaks and tabs are preserved. */
const visible = text => text
  .replace(/[\u202A-\u202E\u2066-\u2069]/g, c => "\u2039U+" + c.charCodeAt(0).toString(16).toUpperCase() + "\u203A")
  .replace(/[\u0000-\u0008\u000B-\u001F]/g, c => String.fromCharCode(0x2400 + c.charCodeAt(0)))
  .replace(/\u007F/g, "\u2421");

/** Formats JSON on a single line, with spaces at which it can wrap. */
const oneLine = value => JSON.stringify(value, null, 1)
  .replace(/([[{])\n */g, "$1").replace(/\n *([\]}])/g, "$1").replace(/\n */g, " ");

const headersOf = data => Object.entries(data.headers || {}).map(header => header.join("=")).join(", ");

/** Renders a payload and its headers: text verbatim, and long JSON as an expandable one-line summary. */
function payload(data) {
  const { payload: value, size } = data, isText = typeof value === "string";
  const text = visible(isText ? value : oneLine(value)) + (size ? "… (" + number(size) + " bytes)" : "");
  const e = make("span", undefined, "text");
  e.dir = "auto";
  if (isText || text.length <= 80) e.textContent = text;
  else e.appendChild(make("details"))
    .append(make("summary", text.slice(0, 200)), make("pre", visible(JSON.stringify(value, null, 2))));
  if (data.headers) e.append(make("small", visible(headersOf(data)), "headers"));
  return e;
}
