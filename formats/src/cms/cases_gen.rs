//! Parses task-maker's `gen/cases.gen`, which may use several generators and validators.

use std::collections::HashMap;

use super::outline::{Call, Origin, Outline, VALIDATED_FILE};
use crate::olympiad::{Result, each_line, shell_words, split_word};
use crate::source::ProblemDir;

pub(super) const PATH: &str = "gen/cases.gen";
/// The maximum length of a declaration, and of the arguments of a validator, in bytes.
const MAX_CALL_BYTES: usize = 512;

#[derive(Default)]
struct Parser {
    outline: Outline,
    generators: Declared,
    validators: Declared,
    has_constraints: bool,
}

/// The generators or the validators. Their arguments are the names of variables.
#[derive(Default)]
struct Declared {
    by_name: HashMap<String, Call>,
    default: Option<Call>,
    /// The one that the current subtask uses.
    current: Option<Call>,
}

pub(super) fn read(source: &ProblemDir) -> Result<Outline> {
    let mut parser = Parser::default();
    each_line(source, PATH, |line| {
        parser.line(line.split('#').next().unwrap_or_default())
    })?;
    if parser.has_constraints {
        source.warn(
            PATH,
            "the arguments of generators are not checked against :CONSTRAINT",
        );
    }
    Ok(Outline {
        path: PATH,
        ..parser.outline
    })
}

impl Parser {
    fn line(&mut self, line: &str) -> Result<(), String> {
        let Some(command) = line.strip_prefix(':') else {
            if line.is_empty() {
                return Ok(());
            }
            self.outline.current()?;
            let generator = self.generators.current.clone();
            return self.run(generator.ok_or("no generator is declared with :GEN")?, line);
        };
        let (command, rest) = split_word(command);
        let (first, others) = split_word(rest);
        match command {
            "GEN" => self.generators.declare(first, others),
            "VAL" => self.validators.declare(first, others),
            "SUBTASK" => {
                self.generators.current = self.generators.default.clone();
                self.validators.current = self.validators.default.clone();
                self.outline.begin_subtask(first)?;
                self.outline.name_subtask(others)
            }
            "STDEP" | "DEP" => self.outline.include(rest),
            "COPY" => self.add(Origin::Copied(rest.to_owned()), HashMap::new()),
            "RUN" => self.run(self.generators.get(first)?, others),
            "CONSTRAINT" => {
                self.has_constraints = true;
                Ok(())
            }
            _ => Err(format!("the command :{command} is unknown")),
        }
    }

    fn run(&mut self, generator: Call, args: &str) -> Result<(), String> {
        let path = generator.path;
        let args = shell_words(args)?;
        let variables = generator.args.into_iter().zip(args.clone()).collect();
        self.add(Origin::Generated(Call { path, args }), variables)
    }

    fn add(
        &mut self,
        origin: Origin,
        mut variables: HashMap<String, String>,
    ) -> Result<(), String> {
        let name = self.outline.current()?.name.clone().unwrap_or_default();
        for (variable, value) in [
            ("INPUT", VALIDATED_FILE.to_owned()),
            ("ST_NUM", (self.outline.groups.len() - 1).to_string()),
            ("TC_NUM", self.outline.tests.len().to_string()),
            ("ST_DESCRIPTION", name.clone()),
            ("ST_NAME", name),
        ] {
            variables.entry(variable.to_owned()).or_insert(value);
        }
        let mut validator = self.validators.current.clone();
        if let Some(Call { args, .. }) = &mut validator {
            if args.is_empty() {
                args.extend(["INPUT", "ST_NUM"].map(str::to_owned));
            }
            let mut bytes = 0;
            for arg in args {
                let value = variables.get(arg.trim_start_matches('$'));
                *arg = value
                    .ok_or_else(|| format!("the validator's {arg} has no value"))?
                    .clone();
                bytes += arg.len();
                if bytes > MAX_CALL_BYTES {
                    return Err(format!(
                        "the validator's arguments exceed {MAX_CALL_BYTES} bytes"
                    ));
                }
            }
        }
        self.outline.add_test(origin, validator)
    }
}

impl Declared {
    /// Declares a program by its path and variables. Without them, selects it for this subtask.
    fn declare(&mut self, name: &str, definition: &str) -> Result<(), String> {
        if definition.is_empty() {
            self.current = Some(self.get(name)?);
            return Ok(());
        }
        if definition.len() > MAX_CALL_BYTES {
            return Err(format!(
                "the declaration has more than {MAX_CALL_BYTES} bytes"
            ));
        }
        let (path, args) = split_word(definition);
        let call = Call {
            path: path.to_owned(),
            args: shell_words(args)?,
        };
        if self.default.is_none() || name == "default" {
            self.default = Some(call.clone());
        }
        match self.by_name.insert(name.to_owned(), call) {
            Some(_) => Err(format!("{name} is declared twice")),
            None => Ok(()),
        }
    }

    fn get(&self, name: &str) -> Result<Call, String> {
        self.by_name
            .get(name)
            .cloned()
            .ok_or_else(|| format!("{name} is not declared"))
    }
}
