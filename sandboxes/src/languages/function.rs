//! The `[function]` table of a language definition. Its Jinja templates generate the starter code
//! of a function problem, and the driver that calls a submitted function.
//!
//! A driver reads a JSON array of arguments from standard input. It then prints a line feed, the
//! value of the environment variable [`RESULT_MARKER_ENV_VAR`], a space, the returned value as
//! JSON, and another line feed.
//!
//! Templates do not guess what a solution defines or uses. If the compiler reports a name as
//! undefined or as defined twice, the program is generated again with that knowledge.
//!
//! **Invariant:** the generated files are ordinary sources, so a compile cache key covers both the
//! templates and the signature.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::repeat_n;

use minijinja::syntax::SyntaxConfig;
use minijinja::{AutoEscape, Environment, Error, ErrorKind, UndefinedBehavior, Value, context};
use serde::{Deserialize, Deserializer};

use super::catalogue::Embedded;
use super::content_rule::Pattern;
use super::sources::{SourceFile, Sources};

/// The environment variable with the text that a driver prints before the returned value.
pub const RESULT_MARKER_ENV_VAR: &str = "GAVEL_MARKER";

/// Comments and literals in the syntax of C. One that is not closed matches too, which keeps the
/// search linear.
const NOT_CODE: &str = r#"//.*|(?s:/\*.*?(\*/|$))|'\\?.'|"(\\.|[^"\\\n])*"?"#;

/// The same for Java and Go, with their text blocks and raw strings.
const NOT_TOKENS: &str = r#"//[^\r\n]*|(?s:/\*.*?(?:\*/|$)|"""(?:\\.|[^\\])*?(?:"""|\\?$))|`[^`]*`?|'(?:\\.|[^'\\\n])*'?|"(?:\\.|[^"\\\n])*"?"#;

/// How a language supports function problems.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FunctionTemplates {
    /// The name that the submitted file gets.
    pub solution: String,
    /// The driver's file or class, if the language has entry points.
    #[serde(default)]
    pub entry: Option<String>,
    /// Whether the templates support all types and shapes, and a problem's own driver.
    #[serde(default)]
    pub extended: bool,
    /// The language whose keywords are escaped in a signature.
    #[serde(default)]
    pub keywords: String,
    /// The template of further compiler arguments, which are separated by spaces.
    #[serde(default)]
    options: String,
    /// Matches the compiler's errors about undefined names, which are its groups.
    undefined: Option<Pattern>,
    /// The same for names that are defined twice.
    redefined: Option<Pattern>,
    /// The language's names of the types.
    pub types: TypeNames,
    /// The template of the code that a user starts from.
    pub starter: String,
    /// The templates of the driver's files, by name. One with the name of the solution replaces the
    /// submitted file, and must contain `{{ source }}`.
    #[serde(deserialize_with = "templates")]
    pub files: BTreeMap<String, String>,
}

/// A language's names of the types in a signature.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TypeNames {
    int: String,
    long: String,
    double: String,
    bool: String,
    string: String,
    /// `{}` stands for the type of the items.
    list: String,
    char: Option<String>,
    void: Option<String>,
    list_node: Option<String>,
    tree_node: Option<String>,
    /// Replaces `long` in a problem with `longAsNumber`.
    long_as_number: Option<String>,
    /// Replaces `list` for `List<T>`.
    generic: Option<String>,
    /// The names of the types that differ inside `generic`.
    #[serde(default)]
    boxed: BTreeMap<String, String>,
}

/// The signature that code is generated for. Types are written like `int` or `string[][]`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Prototype {
    /// The name of the function in this language.
    pub name: String,
    /// Its name in testcases.
    pub key: String,
    /// The name and type of each parameter.
    pub parameters: Vec<(String, String)>,
    /// The return type.
    pub returns: String,
    /// The position of the parameter whose value after the call is the result.
    pub changed: Option<usize>,
    /// The methods, if this is the constructor of a class.
    pub methods: Vec<Prototype>,
    /// Whether a `long` is a floating-point number where that is the usual type of integers.
    pub long_as_number: bool,
    /// The prelude and the source of the problem's own driver.
    pub driver: Option<(String, String)>,
    /// The version of the priority queues, if the problem has chosen one.
    pub priority_queue_version: Option<u8>,
    /// The names that the compiler has reported as undefined.
    pub undefined: BTreeSet<String>,
    /// The names that it has reported as defined twice.
    pub redefined: BTreeSet<String>,
}

/// A template that cannot be rendered. The message names the template and the line.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct TemplateError(String);

impl FunctionTemplates {
    /// Generates the starter code.
    ///
    /// # Errors
    /// [`TemplateError`] if the definition is wrong.
    pub fn starter_code(&self, prototype: &Prototype) -> Result<String, TemplateError> {
        render("starter", &self.starter, self.context(prototype, ""))
    }

    /// Generates the program that consists of `solution` and the driver.
    ///
    /// # Errors
    /// [`TemplateError`] if the definition is wrong. No solution causes an error.
    pub fn generate_program(
        &self,
        prototype: &Prototype,
        solution: &[u8],
    ) -> Result<Sources, TemplateError> {
        let context = self.context(prototype, &String::from_utf8_lossy(solution));
        let mut files = Vec::new();
        if !self.files.contains_key(&self.solution) {
            files.push(SourceFile::new(&self.solution, solution));
        }
        for (name, template) in &self.files {
            let content = render(name, template, context.clone())?;
            if *name == self.solution || template.is_empty() || !content.is_empty() {
                files.push(SourceFile::new(name, content));
            }
        }
        let options = render("options", &self.options, context)?;
        Ok(Sources {
            options: options.split_whitespace().map(str::to_owned).collect(),
            files,
            entry_point: self.entry.clone(),
            ..Sources::default()
        })
    }

    /// Adds the names that the `message` of a failed compilation reports to `prototype`.
    pub fn add_names_from_compile_error(&self, prototype: &mut Prototype, message: &str) {
        for (pattern, names) in [
            (&self.undefined, &mut prototype.undefined),
            (&self.redefined, &mut prototype.redefined),
        ] {
            names.extend(
                pattern
                    .iter()
                    .flat_map(|pattern| pattern.groups(message))
                    .map(str::to_owned),
            );
        }
    }

    /// Renders every template for a signature with the basic types, and returns the first mistake.
    pub(super) fn check(&self) -> Result<(), String> {
        const SOURCE: &str = "the submitted code";
        let mut names = self.files.keys().chain([&self.solution]);
        if let Some(name) = names.find(|name| name.is_empty() || name.contains('/')) {
            return Err(format!("{name:?} is not a bare file name"));
        }
        if !self.types.list.contains("{}") {
            return Err("types.list must contain {} for the type of the items".to_owned());
        }
        let types = ["int", "long", "double", "bool", "string", "int[][]"];
        let parameters = ('a'..).zip(types).map(|(a, b)| (a.into(), b.into()));
        let prototype = Prototype {
            name: "solve".to_owned(),
            parameters: parameters.collect(),
            returns: "long[]".to_owned(),
            ..Prototype::default()
        };
        self.starter_code(&prototype).map_err(|error| error.0)?;
        let program = self.generate_program(&prototype, SOURCE.as_bytes());
        let files = program.map_err(|error| error.0)?.files;
        let has_source = |file: &SourceFile| {
            file.name == self.solution && String::from_utf8_lossy(&file.content).contains(SOURCE)
        };
        match files.iter().any(has_source) {
            true => Ok(()),
            false => Err(format!("{} must contain {{{{ source }}}}", self.solution)),
        }
    }

    fn context(&self, prototype: &Prototype, source: &str) -> Value {
        let describe = |written: &str| self.types.describe(written, prototype.long_as_number);
        let parameters = |of: &Prototype| {
            Value::from_iter(of.parameters.iter().map(|(name, written)| {
                context! { name => name.as_str(), type => describe(written) }
            }))
        };
        let methods = prototype.methods.iter().map(|method| {
            let name = method.name.as_str();
            let returns = describe(&method.returns);
            let key = method.key.as_str();
            context! { name => name, key => key, parameters => parameters(method), returns => returns }
        });
        let all = prototype.methods.iter().chain([prototype]);
        let types = all.flat_map(|method| {
            method
                .parameters
                .iter()
                .map(|(_, kind)| kind)
                .chain([&method.returns])
        });
        let bases = Vec::from_iter(types.map(|kind| base_of(kind)));
        let nodes = ["ListNode", "TreeNode"]
            .into_iter()
            .filter(|node| bases.contains(node));
        let changed = prototype
            .changed
            .and_then(|at| prototype.parameters.get(at));
        let driver = prototype.driver.as_ref().map(|(prelude, source)| {
            context! { prelude => prelude.as_str(), source => source.as_str() }
        });
        context! {
            name => prototype.name.as_str(),
            parameters => parameters(prototype),
            returns => describe(&prototype.returns),
            result => describe(changed.map_or(&prototype.returns, |parameter| &parameter.1)),
            changed => prototype.changed.map_or(0, |at| at + 1),
            methods => Value::from_iter(methods),
            nodes => Value::from_iter(nodes),
            driver => driver.unwrap_or_else(|| Value::from(false)),
            source => source,
            priority_queue_version => prototype.priority_queue_version.unwrap_or(0),
            undefined => Value::from_iter(prototype.undefined.iter().map(String::as_str)),
            redefined => Value::from_iter(prototype.redefined.iter().map(String::as_str)),
        }
    }
}

impl TypeNames {
    /// Returns a type as templates see it.
    fn describe(&self, written: &str, long_as_number: bool) -> Value {
        let arrays = written.matches('[').count();
        let generic = written.matches('<').count();
        let base = base_of(written);
        let item: &str = match base {
            _ if arrays == 0 && generic > 0 && self.boxed.contains_key(base) => &self.boxed[base],
            "int" => &self.int,
            "long" if long_as_number => self.long_as_number.as_deref().unwrap_or(&self.long),
            "long" => &self.long,
            "double" => &self.double,
            "bool" => &self.bool,
            "string" => &self.string,
            "char" => self.char.as_deref().unwrap_or(&self.string),
            "void" => self.void.as_deref().unwrap_or(base),
            "ListNode" => self.list_node.as_deref().unwrap_or(base),
            _ => self.tree_node.as_deref().unwrap_or(base),
        };
        let outer = self.generic.as_ref().unwrap_or(&self.list);
        let lists = repeat_n(&self.list, arrays).chain(repeat_n(outer, generic));
        let native = lists.fold(item.to_owned(), |item, list| list.replace("{}", &item));
        context! { base => base, depth => arrays + generic, native => native }
    }
}

/// Returns the `int` of `List<int[]>`.
fn base_of(written: &str) -> &str {
    written
        .trim_start_matches("List<")
        .trim_end_matches(['[', ']', '>'])
}

/// Reads templates. Each is a text, or names a file in `languages/functions/`.
fn templates<'de, D: Deserializer<'de>>(table: D) -> Result<BTreeMap<String, String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Template {
        Text(String),
        File { bundled: String },
    }
    let mut all = BTreeMap::new();
    for (name, template) in BTreeMap::<String, Template>::deserialize(table)? {
        let text = match template {
            Template::Text(text) => text,
            Template::File { bundled } => {
                let Some(file) = Embedded::get(&format!("functions/{bundled}.jinja")) else {
                    return Err(serde::de::Error::custom(format!(
                        "no template {bundled:?} is bundled"
                    )));
                };
                String::from_utf8_lossy(&file.data).into_owned()
            }
        };
        all.insert(name, text);
    }
    Ok(all)
}

fn render(name: &str, template: &str, context: Value) -> Result<String, TemplateError> {
    let failed = |error: Error| TemplateError(error.to_string());
    let mut syntax = SyntaxConfig::builder();
    syntax.trim_blocks(true).keep_trailing_newline(true);
    let mut jinja = Environment::new();
    jinja.set_syntax(syntax.build().map_err(failed)?);
    jinja.set_undefined_behavior(UndefinedBehavior::Strict);
    jinja.set_auto_escape_callback(|_| AutoEscape::None);
    jinja.add_filter("snake_case", snake_case);
    jinja.add_filter("substitute", substitute);
    jinja.add_filter("code", code);
    jinja.add_filter("replace_tokens", replace_tokens);
    jinja.add_test("matching", is_matching);
    let rendered = jinja.render_named_str(name, template, context);
    rendered.map_err(failed)
}

/// Converts `twoSum` to `two_sum`, and `isValidBST` to `is_valid_bst`.
fn snake_case(name: &str) -> String {
    let letters: Vec<char> = name.chars().collect();
    let mut snake = String::new();
    for (index, letter) in letters.iter().enumerate() {
        let before = index.checked_sub(1).map(|before| letters[before]);
        let is_before_lower = letters.get(index + 1).is_some_and(char::is_ascii_lowercase);
        // An acronym ends before the capital that begins the next word, as in `HTTPServer`.
        let ends_word = |previous: char| match previous {
            '_' => false,
            'A'..='Z' => is_before_lower,
            _ => true,
        };
        if letter.is_ascii_uppercase() && before.is_some_and(ends_word) {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
    }
    snake
}

fn is_matching(text: &str, pattern: &str) -> Result<bool, Error> {
    Ok(regex(pattern)?.is_match(text))
}

fn substitute(text: &str, pattern: &str, replacement: &str) -> Result<String, Error> {
    Ok(regex(pattern)?.replace_all(text, replacement).into_owned())
}

/// Removes comments and literals.
fn code(text: &str) -> Result<String, Error> {
    substitute(text, NOT_CODE, " ")
}

/// Replaces the groups of `pattern`, to which comments and literals look like spaces. Lines and
/// columns stay as they are if the replacement is not longer than a group.
fn replace_tokens(text: &str, pattern: &str, replacement: &str) -> Result<String, Error> {
    let blank = |found: &regex_lite::Captures<'_>| " ".repeat(found[0].len());
    let tokens = regex(NOT_TOKENS)?.replace_all(text, blank);
    let mut result = String::new();
    let mut done = 0;
    for found in regex(pattern)?.captures_iter(&tokens) {
        if let Some(group) = found.iter().skip(1).flatten().next()
            && let (Some(before), Some(old)) =
                (text.get(done..group.start()), text.get(group.range()))
        {
            result.extend([before, replacement]);
            let rest = old.chars().skip(replacement.len());
            result.extend(rest.map(|character| if character == '\n' { character } else { ' ' }));
            done = group.end();
        }
    }
    Ok(result + &text[done..])
}

fn regex(pattern: &str) -> Result<regex_lite::Regex, Error> {
    regex_lite::Regex::new(pattern)
        .map_err(|error| Error::new(ErrorKind::InvalidOperation, error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::languages::Catalogue;
    use crate::languages::toy::toy;

    const TABLE: &str = r#"
[function]
solution = "solution.toy"
types = { int = "I", long = "L", double = "D", bool = "B", string = "S", list = "list of {}" }
starter = "to {{ name }} giving {{ returns.native }}"
files."main.toy" = "use solution; say {{ name }}"
"#;

    fn catalogue(texts: &[String]) -> Result<Catalogue, String> {
        let files = texts
            .iter()
            .map(|text| ("toy.toml".to_owned(), text.clone()));
        Catalogue::from_texts(files.collect()).map_err(|error| error.to_string())
    }

    #[test]
    fn names_become_snake_case() {
        let names = ["twoSum", "isValidBST", "toHTMLText", "nums1", "N", "a_B"];
        assert_eq!(
            names.map(snake_case).join(" "),
            "two_sum is_valid_bst to_html_text nums1 n a_b"
        );
    }

    #[test]
    fn token_replacement_skips_comments_and_string_literals() {
        let others = "// é a b\n\"a b\" '\\u0041','\"' `\na b` \"\"\"\n\"a b\"\"\" ";
        let replaced = replace_tokens(&format!("{others}a /* ' */ b"), r"(a)\s+b", "_");
        assert_eq!(replaced.unwrap(), format!("{others}_ /* ' */ b"));
    }

    #[test]
    fn a_language_can_use_the_templates_of_another() {
        let like = |id, other| format!("function_like = \"{other}\"\n{}", toy(id, id));
        let texts = [like("a", "b"), toy("b", "b") + TABLE, like("c", "gone")];
        let catalogue = catalogue(&texts).unwrap();
        let prototype = Prototype {
            name: "f".to_owned(),
            parameters: Vec::new(),
            returns: "long[][]".to_owned(),
            ..Prototype::default()
        };
        let templates = catalogue.get("a").unwrap().function.as_ref().unwrap();
        let starter = templates.starter_code(&prototype).unwrap();
        assert_eq!(starter, "to f giving list of list of L");
        let files = [
            SourceFile::new("solution.toy", b"\xff {{ name }}"),
            SourceFile::new("main.toy", "use solution; say f"),
        ];
        let program = templates
            .generate_program(&prototype, b"\xff {{ name }}")
            .unwrap();
        assert_eq!(program.files, files);
        assert!(catalogue.get("c").unwrap().function.is_none());
    }

    #[test]
    fn language_with_its_own_driver_does_not_inherit_the_extended_flag() {
        let texts = [
            toy("a", "a") + TABLE + "extended = true",
            "id = 'b'\nextend = 'a'".to_owned(),
            "id = 'c'\nextend = 'a'\nfunction.files.'main.toy' = 'say'".to_owned(),
        ];
        let catalogue = catalogue(&texts).unwrap();
        let templates = ["b", "c"].map(|id| catalogue.get(id).unwrap().function.as_ref().unwrap());
        assert_eq!(templates.map(|templates| templates.extended), [true, false]);
    }

    #[test]
    fn mistakes_in_templates_are_found_when_the_definition_is_read() {
        for (from, to, expected) in [
            ("say {{ name }}", "say {{ title }}", "(in main.toy:1)"),
            ("to {{ name }}", "to {% if %}", "syntax error"),
            ("list of {}", "list", "types.list must contain {}"),
            ("main.toy", "solution.toy", "must contain {{ source }}"),
            ("main.toy", "../main.toy", "is not a bare file name"),
        ] {
            let error = catalogue(&[toy("toy", "toy") + &TABLE.replace(from, to)]).unwrap_err();
            assert!(error.contains("toy.toml: function: "), "{error}");
            assert!(error.contains(expected), "{error}");
        }
    }
}
