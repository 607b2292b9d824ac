//! The names that the bundled languages reserve. A language escapes its own keywords, and a
//! signature cannot use the few names that a driver needs.

use super::signature::Method;

const PYTHON: &str = "False None True and as assert async await break class continue def del elif \
    else except finally for from global if import in is lambda nonlocal not or pass raise return \
    self try while with yield";

const JAVASCRIPT: &str = "arguments await break case catch class const continue debugger default \
    delete do else enum eval export extends false finally for function if implements import in \
    instanceof interface let new null package private protected public return static super switch \
    this throw true try typeof undefined var void while with yield";

/// Includes the types of the starter code and common macros.
const CPP: &str = "alignas alignof and and_eq asm auto bitand bitor bool break case catch char \
    char16_t char32_t char8_t class co_await co_return co_yield compl concept const const_cast \
    consteval constexpr constinit continue decltype default delete do double dynamic_cast else \
    enum explicit export extern false float for friend goto if inline int long mutable namespace \
    new noexcept not not_eq nullptr operator or or_eq private protected public register \
    reinterpret_cast requires return short signed sizeof static static_assert static_cast struct \
    switch template this thread_local throw true try typedef typeid typename typeof union unsigned \
    using virtual void volatile wchar_t while xor xor_eq \
    string vector EOF INFINITY INT_MAX INT_MIN NAN NULL errno linux unix";

const JAVA: &str = "abstract assert boolean break byte case catch char class const continue \
    default do double else enum extends false final finally float for goto if implements import \
    instanceof int interface long native new null package private protected public return short \
    static strictfp super switch synchronized this throw throws transient true try void volatile \
    while";

const GO: &str = "break case chan const continue default defer else fallthrough for func go goto \
    if import interface map package range return select struct switch type var";

const RUST: &str = "abstract as async await become box break const continue crate do dyn else enum \
    extern false final fn for gen if impl in let loop macro match mod move mut override priv pub \
    ref return self static struct super trait true try type typeof unsafe unsized use virtual \
    where while yield";

/// Names that only a parameter may have: entry points, and what the drivers of Go and JavaScript
/// use.
const NOT_FOR_FUNCTIONS: &str = "Solution main init \
    append error float32 float64 int8 int16 int32 int64 nil panic uint uint8 uint16 uint32 uint64 \
    exports module require";

/// Classes that the drivers use.
const NOT_FOR_CLASSES: &str = "Boolean Box Character Class Double Integer Long Number Object \
    Option Runtime Some String StringBuilder System Throwable Vec";

/// The methods of Java's `Object`.
const OF_OBJECTS: &str = "clone finalize getClass hashCode notify notifyAll toString wait";

fn has(words: &str, name: &str) -> bool {
    words.split(' ').any(|word| word == name)
}

/// Returns a language in which `name` is reserved.
fn reserved_in(name: &str) -> Option<&'static str> {
    let mut all = ["Python", "JavaScript", "C++", "Java", "Go", "Rust"].into_iter();
    all.find(|language| is_keyword(language, name))
}

fn is_keyword(language: &str, name: &str) -> bool {
    match language {
        "Python" => has(PYTHON, name),
        "JavaScript" => has(JAVASCRIPT, name),
        "C++" => has(CPP, name),
        "Java" => has(JAVA, name),
        "Go" => has(GO, name),
        // Rust gets names in snake case.
        "Rust" => has(RUST, &name.to_ascii_lowercase()),
        _ => false,
    }
}

/// Returns how a function or parameter is spelled in a language with the keywords of `language`.
#[must_use]
pub fn escape_if_keyword(language: &str, name: &str) -> String {
    let lower = name.to_ascii_lowercase();
    match language {
        _ if !is_keyword(language, name) => name.to_owned(),
        "Rust" if !has("crate self super", &lower) => format!("r#{lower}"),
        _ => format!("{name}_"),
    }
}

impl Method {
    /// Like [`escape_if_keyword`], for the name of this method.
    #[must_use]
    pub fn escaped_name(&self, language: &str) -> String {
        let name = self.name.as_str();
        let returns = self.returns.to_string();
        let overrides = [("toString", "string"), ("hashCode", "int")].contains(&(name, &returns));
        let overloads = !self.parameters.is_empty() && name != "wait";
        match language {
            // A property may be a keyword, and Go capitalises methods.
            "JavaScript" | "Go" => name.to_owned(),
            "Java" if has(OF_OBJECTS, name) && !overrides && !overloads => format!("{name}_"),
            _ => escape_if_keyword(language, name),
        }
    }
}

/// Whether a function of this name could clash with a driver.
pub(super) fn is_taken_function_name(name: &str) -> bool {
    has(NOT_FOR_FUNCTIONS, name)
        || has(OF_OBJECTS, name)
        || name.to_ascii_lowercase().starts_with("gavel")
}

/// Whether this is the name of the constructor in some language.
pub(super) fn is_taken_method_name(name: &str) -> bool {
    name == "constructor" || name.eq_ignore_ascii_case("new")
}

/// Whether a class of this name could clash with a driver or a standard library.
pub(super) fn is_unfit_class_name(name: &str) -> bool {
    has(NOT_FOR_CLASSES, name)
        || reserved_in(name).is_some()
        || !name.starts_with(|it: char| it.is_ascii_uppercase())
}
