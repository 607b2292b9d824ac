//! Reads the sources, language and compiler flags of a generator, checker or interactor.

use crate::model::Program;
use crate::nodes::{Node, Result};
use crate::source::{ProblemDir, base_name};

/// DMOJ's executors with Gavel's languages.
const LANGUAGES: &str = "ADA=ada AWK=awk BASH=bash C=c C11=c C23=c CBL=cobol CLANG=c CLANGX=cpp \
    CLPP14=c++14 CLPP17=c++17 CLPP20=c++20 CLPP23=c++23 CPP=cpp CPP03=c++03 CPP0X=c++11 \
    CPP11=c++11 CPP14=c++14 CPP17=c++17 CPP20=c++20 CPP23=c++23 D=d DART=dart F95=fortran \
    FORTH=forth GO=go GROOVY=groovy HASK=haskell JAVA=java JAVA7=java JAVA8=java JAVA9=java \
    JAVA10=java JAVA11=java JAVA15=java JAVA17=java KOTLIN=kotlin LUA=lua MONOCS=csharp \
    MONOFS=fsharp MONOVB=visualbasic NASM64=nasm NODEJS=javascript OBJC=objectivec OCAML=ocaml \
    PAS=pascal PERL=perl PHP=php PRO=prolog PY2=python2 PY3=python3 PYPY=python2 PYPY2=python2 \
    PYPY3=pypy3 RKT=racket RUBY=ruby RUBY2=ruby RUST=rust SBCL=lisp SCALA=scala SWIFT=swift \
    TCL=tcl ZIG=zig";

/// The maximum number of files of a program.
const MAX_FILES: usize = 64;

/// A program as `init.yml` describes it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Sources {
    main: String,
    others: Vec<String>,
    language: Option<&'static str>,
    flags: Vec<String>,
}

impl Sources {
    /// Reads a path or a list of paths.
    pub(super) fn listed(node: &Node<'_>, key: &str) -> Result<Self> {
        let mut others = node.texts(key)?;
        if !(1..=MAX_FILES).contains(&others.len()) {
            return Err(node.error(key, &format!("must name 1 to {MAX_FILES} files")));
        }
        let first = |language| others.iter().position(|it| c_family(it) == Some(language));
        let index = first("cpp").or(first("c")).unwrap_or(0);
        Ok(Self {
            main: others.remove(index),
            others,
            language: None,
            flags: Vec::new(),
        })
    }

    /// Reads a map with paths, a language and `flags`.
    pub(super) fn described(node: &Node<'_>, paths_key: &str, language_key: &str) -> Result<Self> {
        let known = |name: String| {
            let reason = format!("is {name}, a language that Gavel does not have");
            language(&name).ok_or_else(|| node.unsupported(language_key, &reason))
        };
        Ok(Self {
            language: node.text(language_key)?.map(known).transpose()?,
            flags: node.texts("flags")?,
            ..Self::listed(node, paths_key)?
        })
    }

    pub(super) fn load(&self, source: &ProblemDir) -> Result<Program> {
        let mut program = source.program(&self.main)?;
        for path in &self.others {
            program = program.with_files(&[source.named_file(path)?]);
            if c_family(path).is_some() {
                program.other_sources.push(base_name(path).to_owned());
            }
        }
        program.language = self.language.map(str::to_owned);
        program.compiler_args.clone_from(&self.flags);
        Ok(program)
    }
}

/// Returns the language for one of DMOJ's executors.
pub(super) fn language(executor: &str) -> Option<&'static str> {
    let mut pairs = LANGUAGES.split(' ').filter_map(|it| it.split_once('='));
    pairs
        .find(|(name, _)| *name == executor)
        .map(|(_, language)| language)
}

/// Returns `c` or `cpp` for a source in one of these languages.
pub(super) fn c_family(path: &str) -> Option<&'static str> {
    match path.rsplit_once('.')?.1 {
        "c" => Some("c"),
        "cpp" | "cc" => Some("cpp"),
        _ => None,
    }
}
