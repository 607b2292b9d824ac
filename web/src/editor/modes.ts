/** Selects syntax highlighting by file extension, so that custom languages get it too. */
import { StreamLanguage, type StreamParser } from "@codemirror/language";
import type { Extension } from "@codemirror/state";

const clike = () => import("@codemirror/legacy-modes/mode/clike");
const mllike = () => import("@codemirror/legacy-modes/mode/mllike");
const script = () => import("@codemirror/legacy-modes/mode/javascript");

const MODES: Record<string, () => Promise<StreamParser<unknown>>> = {
  c: async () => (await clike()).c,
  cpp: async () => (await clike()).cpp,
  java: async () => (await clike()).java,
  cs: async () => (await clike()).csharp,
  kt: async () => (await clike()).kotlin,
  scala: async () => (await clike()).scala,
  dart: async () => (await clike()).dart,
  objectivec: async () => (await clike()).objectiveC,
  ml: async () => (await mllike()).oCaml,
  fsharp: async () => (await mllike()).fSharp,
  js: async () => (await script()).javascript,
  ts: async () => (await script()).typescript,
  py: async () => (await import("@codemirror/legacy-modes/mode/python")).python,
  rs: async () => (await import("@codemirror/legacy-modes/mode/rust")).rust,
  go: async () => (await import("@codemirror/legacy-modes/mode/go")).go,
  hs: async () => (await import("@codemirror/legacy-modes/mode/haskell")).haskell,
  rb: async () => (await import("@codemirror/legacy-modes/mode/ruby")).ruby,
  sh: async () => (await import("@codemirror/legacy-modes/mode/shell")).shell,
  perl: async () => (await import("@codemirror/legacy-modes/mode/perl")).perl,
  lua: async () => (await import("@codemirror/legacy-modes/mode/lua")).lua,
  pas: async () => (await import("@codemirror/legacy-modes/mode/pascal")).pascal,
  d: async () => (await import("@codemirror/legacy-modes/mode/d")).d,
  r: async () => (await import("@codemirror/legacy-modes/mode/r")).r,
  jl: async () => (await import("@codemirror/legacy-modes/mode/julia")).julia,
  swift: async () => (await import("@codemirror/legacy-modes/mode/swift")).swift,
  clj: async () => (await import("@codemirror/legacy-modes/mode/clojure")).clojure,
  lisp: async () => (await import("@codemirror/legacy-modes/mode/commonlisp")).commonLisp,
  scm: async () => (await import("@codemirror/legacy-modes/mode/scheme")).scheme,
  rkt: async () => (await import("@codemirror/legacy-modes/mode/scheme")).scheme,
  erl: async () => (await import("@codemirror/legacy-modes/mode/erlang")).erlang,
  fortran: async () => (await import("@codemirror/legacy-modes/mode/fortran")).fortran,
  cobol: async () => (await import("@codemirror/legacy-modes/mode/cobol")).cobol,
  groovy: async () => (await import("@codemirror/legacy-modes/mode/groovy")).groovy,
  octave: async () => (await import("@codemirror/legacy-modes/mode/octave")).octave,
  tcl: async () => (await import("@codemirror/legacy-modes/mode/tcl")).tcl,
  sql: async () => (await import("@codemirror/legacy-modes/mode/sql")).sqlite,
  vb: async () => (await import("@codemirror/legacy-modes/mode/vb")).vb,
  cr: async () => (await import("@codemirror/legacy-modes/mode/crystal")).crystal,
  forth: async () => (await import("@codemirror/legacy-modes/mode/forth")).forth,
  st: async () => (await import("@codemirror/legacy-modes/mode/smalltalk")).smalltalk,
};

export async function modeOf(language: { id: string; extensions: string[] }): Promise<Extension> {
  const load = [language.id, ...language.extensions].map((name) => MODES[name.replace(".", "")]).find(Boolean);
  return load ? StreamLanguage.define(await load()) : [];
}
