import type { Page } from "@playwright/test";
import { button, expect, link, look, named, test, write } from "./fixtures";

const SVG = '<svg xmlns="http://www.w3.org/2000/svg" width="40" height="20"><rect width="40" height="20"/></svg>';

const file = (name: string, content: string | Buffer) => ({ name, mimeType: "", buffer: Buffer.from(content) });
const field = (page: Page, name: string, group?: string) =>
  (group ? page.getByRole("group", { name: group }) : page).getByLabel(name, { exact: true }).filter({ visible: true });

/** Pastes or drops an image into the statement. */
const transfer = (page: Page, kind: "paste" | "drop", name: string) =>
  field(page, "Statement (Markdown)").evaluate(
    (area, { kind, name, svg }) => {
      const data = new DataTransfer();
      data.items.add(new File([svg], name, { type: "image/svg+xml" }));
      const init = { bubbles: true, cancelable: true, clipboardData: data, dataTransfer: data };
      area.dispatchEvent(kind === "paste" ? new ClipboardEvent(kind, init) : new DragEvent(kind, init));
    },
    { kind, name, svg: SVG },
  );

test("typed testcases become text files, and stored ones keep their bytes", async ({ page, server }) => {
  await server.start();
  const stored = (number: number) => server.ask(`/api/v1/problems/sum/testcases/${number}`);
  await page.goto(`${server.url}/problems/@new`);
  await field(page, "Id").fill("sum");
  await field(page, "Input", "Testcase 1").fill("3\n1 2 3");
  const chooser = page.getByRole("group", { name: "Testcase 1" }).locator("input[type=file]").last();
  await chooser.setInputFiles(file("1.out", Buffer.from([0xc4, 0xe0])));
  await expect(page.getByRole("alert")).toContainText("1.out is not UTF-8 in line 1: save it as UTF-8");
  await chooser.setInputFiles(file("1.out", Buffer.from("\ufeffДа\r\n6", "utf16le")));
  await expect(field(page, "Expected output", "Testcase 1")).toHaveValue("Да\n6");
  await button(page, "Create problem").click();
  await link(page, "Testcases").click();
  expect(await stored(1)).toMatchObject({ input: "3\n1 2 3\n", output: "Да\n6\n" });

  await button(page, "Add a testcase").click();
  await field(page, "Input").fill("0");
  await button(page, "Save testcase").click();
  await expect(button(page, "Open secret/0001")).toBeVisible();
  expect(await stored(2)).toMatchObject({ input: "0\n", output: "" });

  await server.ask("/api/v1/problems/sum/testcases/2", { input: "a\r\nb", fixLineEndings: false }, "PATCH");
  await page.goto(`${server.url}/problems/sum?edit=settings`);
  await button(page, "Edit all testcases").click();
  await field(page, "Expected output", "Testcase 2").fill("7");
  await button(page, "Save settings").click();
  await expect.poll(() => stored(2)).toMatchObject({ input: "a\r\nb", output: "7\n" });
});

test("a statement takes pasted, dropped and chosen images, or a PDF", async ({ page, server }) => {
  await server.start();
  const definition = () => server.ask("/api/v1/problems/fence/definition");
  await page.goto(`${server.url}/problems/@new`);
  await field(page, "Id").fill("fence");
  await field(page, "Input", "Testcase 1").fill("1");
  await field(page, "Statement (Markdown)").fill("Paint it.");
  await transfer(page, "paste", "image.svg");
  await expect(button(page, "Remove image.svg")).toBeVisible();
  await transfer(page, "drop", "Забор.svg");
  await expect(button(page, "Remove image-2.svg")).toBeVisible();
  await named(page, "Image files").setInputFiles(file("notes.docx", "PK"));
  await expect(page.getByRole("alert")).toContainText("notes.docx is not a PNG");
  await named(page, "Image files").setInputFiles(file("my gate.svg", SVG));
  await expect(button(page, "Remove my-gate.svg")).toBeVisible();
  await look(page, "statement-images", { isBrief: true });
  await button(page, "Create problem").click();
  await link(page, "Preview").click();
  await expect(page.locator(".statement img")).toHaveCount(3);
  await expect(page.locator(".statement img").last()).toHaveJSProperty("naturalWidth", 40);

  await link(page, "Settings").click();
  await button(page, "Remove image-2.svg").click();
  await field(page, "Statement (Markdown)").fill("");
  await named(page, "PDF file").setInputFiles(file("task.pdf", "%PDF-1.4"));
  await expect(button(page, "Remove the PDF")).toBeVisible();
  await button(page, "Save settings").click();
  await expect
    .poll(definition)
    .toMatchObject({ statement: null, hasStatementPdf: true, statementImages: ["image.svg", "my-gate.svg"] });
  await expect(page.getByText("There are unsaved changes")).toHaveCount(0);
  await link(page, "Preview").click();
  await expect(link(page, "The statement as PDF")).toBeVisible();
});

test("a correction changes one language, and keeps the others and the PDF", async ({ page, server }) => {
  await server.start();
  const testcases = [{ input: "1\n", output: "1\n" }];
  await server.ask("/api/v1/problems", { id: "fence", testcases, translations: { de: "Zuan", sv: "Stakte" } });
  await server.ask("/api/v1/problems/fence", { statementPdf: btoa("%PDF-1.4") }, "PATCH");
  await page.goto(`${server.url}/problems/fence?edit=settings`);
  await expect(field(page, "Statement in German (Markdown)")).toHaveValue("Zuan");
  await field(page, "Statement in German (Markdown)").fill("Zaun");
  await field(page, "Statement in Swedish (Markdown)").fill("Staket");
  await button(page, "Save settings").click();
  await expect
    .poll(() => server.ask("/api/v1/problems/fence/definition"))
    .toMatchObject({
      statementLanguage: "de",
      statement: "Zaun",
      translations: { sv: "Staket" },
      hasStatementPdf: true,
    });
  await expect(page.getByText("There are unsaved changes")).toHaveCount(0);
});

test("opening a file loses no draft and no letter", async ({ page, server }) => {
  await server.start();
  const testcases = [{ input: "", output: "Да\n" }];
  await server.ask("/api/v1/problems", { id: "yes", timeLimitMs: 5000, testcases });
  await page.goto(`${server.url}/problems/yes`);
  const open = (name: string, content: string | Buffer) =>
    page.locator("input[type=file]").setInputFiles(file(name, content));
  await named(page, "Language").selectOption("c");
  await write(page, "int mine;");
  await named(page, "Language").selectOption("python3");
  await write(page, "mine = 1");

  await open("other.C", "int other;");
  await expect(named(page, "Source")).toHaveText("int other;");
  await page.keyboard.press("Control+z");
  await expect(named(page, "Source")).toHaveText("int mine;");
  await open("other.c", "int other;");
  await expect(named(page, "Source")).toHaveText("int other;");
  await named(page, "Language").selectOption("python3");
  await expect(named(page, "Source")).toHaveText("mine = 1");
  await button(page, "Undo").click();
  await expect(named(page, "Language")).toHaveValue("c");
  await expect(named(page, "Source")).toHaveText("int mine;");

  await open("old.py", Buffer.from('# coding: cp1251\nprint("\xc4\xe0")\n', "latin1"));
  await expect(page.getByText("old.py is not UTF-8")).toBeVisible();
  await button(page, "Submit").click();
  await expect(page.getByText("Accepted").first()).toBeVisible();
  await button(page, "Remove").click();
  await expect(named(page, "Source")).toHaveText("mine = 1");
});
