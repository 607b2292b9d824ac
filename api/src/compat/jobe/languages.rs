//! Jobe's languages, their defaults, and the commands that build and start their programs.

use judging::run_spec::{DefinitionChanges, RunSpec};

use super::Failure;
use super::parameters::Parameters;
use crate::compat::launching::{CONTEST_FLAGS, DEBUG_HEADERS, words};

pub(super) struct Language {
    pub(super) id: &'static str,
    /// Gavel's id.
    pub(super) ours: &'static str,
    pub(super) extension: &'static str,
    /// The default of `memorylimit`, or `None` if that parameter is ignored.
    pub(super) memory_megabytes: Option<f64>,
    /// False for runtimes that reserve far more address space than they use.
    pub(super) limits_address_space: bool,
    /// Whether any message of the compiler is a compile error.
    pub(super) rejects_warnings: bool,
    compiler_args: &'static str,
    interpreter_args: &'static str,
}

const fn language(id: &'static str, extension: &'static str) -> Language {
    Language {
        id,
        ours: id,
        extension,
        memory_megabytes: Some(400.0),
        limits_address_space: true,
        rejects_warnings: false,
        compiler_args: "",
        interpreter_args: "",
    }
}

pub(super) static LANGUAGES: [Language; 9] = [
    Language {
        rejects_warnings: true,
        compiler_args: "-Wall -Werror -std=c99 -x c",
        ..language("c", "c")
    },
    Language {
        rejects_warnings: true,
        compiler_args: "-Wall -Werror",
        ..language("cpp", "cpp")
    },
    Language {
        memory_megabytes: None,
        rejects_warnings: true,
        interpreter_args: "-Xrs -Xss8m -Xmx200m",
        ..language("java", "java")
    },
    Language {
        ours: "javascript",
        limits_address_space: false,
        interpreter_args: "--use_strict",
        ..language("nodejs", "js")
    },
    Language {
        memory_megabytes: Some(500.0),
        limits_address_space: false,
        interpreter_args: "--norc --no-window-system --silent -H",
        ..language("octave", "m")
    },
    Language {
        compiler_args: "-vew -Se",
        ..language("pascal", "pas")
    },
    language("php", "php"),
    Language {
        interpreter_args: "-BESs",
        ..language("python2", "py2")
    },
    Language {
        memory_megabytes: Some(1000.0),
        interpreter_args: "-BE",
        ..language("python3", "py")
    },
];

impl Language {
    /// Sets the commands and arguments of a standalone run whose source is called `name`.
    pub(super) fn set_commands(
        &self,
        spec: &mut RunSpec,
        name: &str,
        parameters: &Parameters,
    ) -> Result<(), Failure> {
        let mut options = parameters.arguments("compileargs", self.compiler_args)?;
        spec.runtime_options = parameters.arguments("interpreterargs", self.interpreter_args)?;
        spec.args = parameters.arguments("runargs", "")?;
        spec.checks_syntax = matches!(self.id, "python3" | "php");
        spec.launch.hides_judge = true;
        spec.launch.address_space_bytes = parameters.address_space_bytes(self);
        let changes = spec.launch.definition_changes_mut();
        changes.extension = name.rsplit_once('.').map(|(_, end)| end.to_owned());
        match self.id {
            "c" | "cpp" => {
                gcc(if self.id == "c" { "{cc}" } else { "{cxx}" }, changes);
                options.push(name.to_owned());
                options.extend(parameters.arguments("linkargs", "")?);
                spec.compiler_options = options;
            }
            "java" => {
                changes.without = words("-nowarn -Xss -Xms -Xmx -Xmn -XX:+HeapDump -XX:HeapDump");
                changes.class_path = words(".");
                take_class_path(&mut options, changes);
                take_class_path(&mut spec.runtime_options, changes);
                spec.compiler_options = options;
            }
            "pascal" => {
                changes.without = words(CONTEST_FLAGS);
                spec.compiler_options = options;
            }
            "octave" => changes.run = words("{octave} {entry}"),
            "python2" | "python3" => changes.run = words("{python} {entry}"),
            _ => {}
        }
        Ok(())
    }
}

/// The source is among the options, because the order of `-x`, files and libraries matters.
fn gcc(compiler: &str, changes: &mut DefinitionChanges) {
    changes.compile = words("-I{box} -L{box} -fmacro-prefix-map={box}/= -o {program} {options}");
    // The judgehost may have another architecture than this gateway.
    changes
        .compile
        .splice(..0, [compiler, "-fsigned-char"].map(str::to_owned));
    changes.precompiled = Some(DEBUG_HEADERS.to_owned());
}

/// Moves a class path out of `args`, where it would compete with the definition's.
fn take_class_path(args: &mut Vec<String>, changes: &mut DefinitionChanges) {
    let is_flag = |pair: &[String]| matches!(&*pair[0], "-cp" | "-classpath" | "--class-path");
    while let Some(at) = args.windows(2).position(is_flag) {
        changes
            .class_path
            .extend(args[at + 1].split(':').map(str::to_owned));
        args.drain(at..at + 2);
    }
}
