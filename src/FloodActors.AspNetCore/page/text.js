"use strict";
// Formats numbers, times and payloads as text.
const number = new Intl.NumberFormat("en").format;
const count = (n, what) => `${number(n)} ${what}${n === 1 ? "" : "s"}`;
const perSecond = rate => (rate >= 10 || rate === 0 ? number(Math.round(rate)) : rate.toFixed(1)) + "/s";
const megabytes = bytes => bytes < 1e9 ? (bytes / 1e6).toFixed(1) + "\u00a0MB" : (bytes / 1e9).toFixed(1) + "\u00a0GB";
const sum = (items, read) => items.reduce((total, item) => total + read(item), 0);
const compareNames = new Intl.Collator("en", { numeric: true }).compare;
const anyContains = (texts, part) => texts.some(text => text?.toLowerCase().includes(part.trim().toLowerCase()));

const clockFormat = new Intl.DateTimeFormat([], { timeStyle: "medium", hourCycle: "h23" });
const clock = time => clockFormat.format(new Date(time));
const dateAndTime = time => new Date(time).toLocaleString([], { hourCycle: "h23" });
/** A time, with its date unless that is today. */
const moment = time => new Date(time).toDateString() === new Date().toDateString() ? clock(time) : dateAndTime(time);
const age = time => duration(Date.now() - new Date(time));

function duration(ms) {
  const seconds = Math.max(0, Math.round(ms / 1000));
  return seconds < 120 ? seconds + "\u00a0s"
    : seconds < 7200 ? Math.round(seconds / 60) + "\u00a0min"
    : seconds < 172_800 ? Math.round(seconds / 3600) + "\u00a0h"
    : Math.round(seconds / 86_400) + "\u00a0d";
}

/** Replaces bidirectional and control characters with visible symbols. Line breaks and tabs are preserved. */
const visible = text => text
  .replace(/[\u202A-\u202E\u2066-\u2069]/g, c => "\u2039U+" + c.charCodeAt(0).toString(16).toUpperCase() + "\u203A")
  .replace(/[\u0000-\u0008\u000B-\u001F]/g, c => String.fromCharCode(0x2400 + c.charCodeAt(0)))
  .replace(/\u007F/g, "\u2421");

/**
 * Restores the line breaks and tabs of an error. The node escapes them in sentences that it also logs, such as a
 * group's problems. Every other escape stays visible.
 */
const withLineBreaks = text => text.replace(/\r\n|(\\u000D)?\\u000A/g, "\n").replaceAll("\\u0009", "\t");

/** Parses JSON. Where the browser allows it, a number that a double would round, such as a 64-bit id, stays exact. */
function parseJson(text) {
  const longNumber = /[\d.]{16}/;
  if (!JSON.rawJSON || !longNumber.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value, { source }) =>
    typeof value === "number" && longNumber.test(source) && String(value) !== source ? JSON.rawJSON(source) : value);
}

/** Parses the user's input. Where the browser allows it, every number is sent as it was typed, such as 1.50. */
function parseTypedJson(text) {
  try {
    return JSON.parse(text, (_, value, context) =>
      typeof value === "number" && JSON.rawJSON ? JSON.rawJSON(context.source) : value);
  } catch (error) { throw new Error("Invalid JSON: " + error.message); }
}

const payloadText = ({ payload }, indent) =>
  typeof payload === "string" ? payload : JSON.stringify(payload, null, indent);
const publisherOf = message => message.stream ? `${message.origin}/${message.stream}` : message.origin;
const headerLines = (message, separator) => Object.entries(message.headers ?? {}).map(pair => pair.join(separator));
