/** The CodeMirror configuration: key bindings, editing aids and theme. */
import { closeBrackets, closeBracketsKeymap } from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap, indentWithTab } from "@codemirror/commands";
import { bracketMatching, HighlightStyle, indentOnInput, indentUnit, syntaxHighlighting } from "@codemirror/language";
import { lintGutter, lintKeymap } from "@codemirror/lint";
import { searchKeymap } from "@codemirror/search";
import { EditorState, Prec, type Extension } from "@codemirror/state";
import { drawSelection, EditorView, keymap, lineNumbers, placeholder } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { nonce } from "../parts/nonce";

const colours = HighlightStyle.define([
  { tag: [tags.keyword, tags.meta], color: "var(--keyword)" },
  { tag: [tags.string, tags.regexp], color: "var(--good)" },
  { tag: [tags.number, tags.atom, tags.bool], color: "var(--bad)" },
  {
    tag: [tags.typeName, tags.standard(tags.variableName), tags.definition(tags.variableName)],
    color: "var(--accent)",
  },
  { tag: tags.comment, color: "var(--muted)", fontStyle: "italic" },
]);

const looks = EditorView.theme({
  "&": { height: "100%", fontSize: "0.875rem" },
  ".cm-scroller": { fontFamily: "var(--mono)", lineHeight: "1.5" },
  ".cm-gutters, .cm-panels, .cm-tooltip, .cm-button, .cm-textfield": {
    background: "var(--sunken)",
    color: "var(--muted)",
    borderColor: "var(--line)",
  },
  ".cm-placeholder": { color: "var(--muted)" },
  ".cm-cursor": { borderColor: "var(--text)" },
  ".cm-selectionBackground": { background: "var(--wait-ground) !important" },
});

/** Quotes are not auto-closed, because the legacy modes would double the closing quote of f"…". */
const pairs = Prec.highest(EditorState.languageData.of(() => [{ closeBrackets: { brackets: ["(", "[", "{"] } }]));

/**
 * Handles typing over a selection. Chromium would keep the selection's colour in an inline style,
 * which the Content Security Policy blocks.
 */
const replacing = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    const { from, to } = view.state.selection.main;
    if (inputType !== "insertText" || !data || from === to) return false;
    const insert = () =>
      view.state.update(view.state.replaceSelection(data), { userEvent: "input.type", scrollIntoView: true });
    if (!view.state.facet(EditorView.inputHandler).some((handle) => handle(view, from, to, data, insert)))
      view.dispatch(insert());
    return true;
  },
});

export const setup: Extension = [
  EditorView.cspNonce.of(nonce),
  EditorView.contentAttributes.of({ "aria-label": "Source", "aria-describedby": "editor-keys", tabindex: "0" }),
  placeholder("Type a program, or drop a file"),
  [lineNumbers(), lintGutter(), history(), drawSelection(), indentOnInput(), bracketMatching(), closeBrackets()],
  [indentUnit.of("    "), syntaxHighlighting(colours), looks, pairs, replacing],
  keymap.of([
    ...closeBracketsKeymap,
    ...defaultKeymap,
    ...searchKeymap,
    ...historyKeymap,
    ...lintKeymap,
    indentWithTab,
  ]),
];

export const KEYS: Record<string, () => Promise<Extension>> = {
  Usual: async () => [],
  Vim: async () => (await import("@replit/codemirror-vim")).vim(),
  Emacs: async () => (await import("@replit/codemirror-emacs")).emacs(),
};
