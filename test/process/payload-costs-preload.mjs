// Notes each time that a thread of a node parses or writes a marked payload as JSON, or reads a cold row from LevelDB.

import { appendFileSync } from "node:fs";
import { ClassicLevel } from "classic-level";

const MARK = '"counted":[';
const note = (what) => appendFileSync(process.env.COSTS_FILE, `${what}\n`);
const { parse, stringify } = JSON;
const { getSync } = ClassicLevel.prototype;

function noteMarks(what, text) {
  for (let left = String(text).split(MARK).length - 1; left > 0; left--) note(what);
  return text;
}

JSON.parse = (text, reviver) => parse(noteMarks("parse", text), reviver);
JSON.stringify = (...values) => noteMarks("write", stringify(...values));
ClassicLevel.prototype.getSync = function (key) {
  const value = getSync.call(this, key);
  if (key.startsWith("x/")) note(`${value === undefined ? "miss" : "read"} ${key.split("/")[1]}`);
  return value;
};
