//! Lists the tests and subtasks of a task, from `gen/GEN`, `gen/cases.gen` or `input/`.

use super::{TASK_MAKER, cases_gen, scores};
use crate::model::MAX_TESTS;
use crate::olympiad::settings::Settings;
use crate::olympiad::{MAX_NAME_BYTES, MAX_SUBTASKS, Result, each_line, is_points, programs};

/// The name under which a validator finds the input.
pub(super) const VALIDATED_FILE: &str = "tm_validation_file";
const GEN: &str = "gen/GEN";

/// The tests and subtasks, in order.
#[derive(Default)]
pub(super) struct Outline {
    /// The file that lists them.
    pub(super) path: &'static str,
    pub(super) tests: Vec<Case>,
    pub(super) groups: Vec<Group>,
}

/// A test.
pub(super) struct Case {
    pub(super) origin: Origin,
    pub(super) validator: Option<Call>,
    /// The index of the subtask that defines it.
    pub(super) group: usize,
}

/// How an input is made if it is not in `input/`.
pub(super) enum Origin {
    Copied(String),
    Generated(Call),
    /// What a generator that is a link to `echo` prints.
    Literal(String),
    /// The task has no generator.
    Unknown,
}

/// The path of a program and its arguments.
#[derive(Clone)]
pub(super) struct Call {
    pub(super) path: String,
    pub(super) args: Vec<String>,
}

/// A subtask.
pub(super) struct Group {
    pub(super) name: Option<String>,
    pub(super) points: f64,
    /// The names of the subtasks whose tests it includes.
    pub(super) includes: Vec<String>,
}

pub(super) fn read(task: &Settings<'_>) -> Result<Outline> {
    let count = task.count("n_input")?;
    let outline = if task.source.is_file(cases_gen::PATH) {
        cases_gen::read(task.source)?
    } else if task.source.is_file(GEN) {
        from_gen(task)?
    } else {
        return from_inputs(task, count);
    };
    let path = outline.path;
    let listed = outline.tests.len();
    if listed == 0 && !scores::is_declared(task) {
        return Err(task.source.error(path, "lists no tests"));
    }
    if count.is_some_and(|count| count != listed) {
        if scores::is_declared(task) {
            return from_inputs(task, count);
        }
        task.warn(format!(
            "n_input is ignored, because {path} lists {listed} tests"
        ));
    }
    Ok(outline)
}

fn from_inputs(task: &Settings<'_>, count: Option<usize>) -> Result<Outline> {
    let files = task.source.files("input")?;
    let numbers = files.iter().filter_map(|file| {
        file.name
            .strip_prefix("input")?
            .strip_suffix(".txt")?
            .parse::<usize>()
            .ok()
    });
    let found = numbers.max().map_or(0, |last| last.saturating_add(1));
    let count = count.unwrap_or(found);
    task.source.check_test_count(task.path, count)?;
    if count == 0 {
        return Err(task.error("the task has no tests; add gen/GEN or input/input0.txt"));
    }
    if count < found {
        task.warn(format!(
            "n_input is {count}, so the other files of input/ are not used"
        ));
    }
    let case = |_| Case {
        origin: Origin::Unknown,
        validator: None,
        group: 0,
    };
    Ok(Outline {
        tests: (0..count).map(case).collect(),
        ..Outline::default()
    })
}

fn from_gen(task: &Settings<'_>) -> Result<Outline> {
    let generator = programs::find(task.source, &["gen/generator", "gen/generatore"]);
    let is_echo = generator.as_ref().is_some_and(|it| task.source.is_echo(it));
    let validator = programs::find(task.source, &["gen/validator", "gen/valida"]);
    let mut outline = Outline {
        path: GEN,
        ..Outline::default()
    };
    each_line(task.source, GEN, |line| {
        let (args, comment) = line.split_once('#').unwrap_or((line, ""));
        // CMS allows a space before a command. For task-maker that is a comment.
        let command = if task.path == TASK_MAKER {
            comment
        } else {
            comment.trim_start()
        };
        let (command, value) = command.split_once(':').unwrap_or_default();
        let value = value.split('#').next().unwrap_or_default().trim();
        let origin = match (args, command) {
            ("", "ST") => return outline.begin_subtask(value),
            ("", "STNAME") if comment.starts_with(command) => return outline.name_subtask(value),
            ("", "STDEP") if comment.starts_with(command) => return outline.include(value),
            ("", "COPY") => Origin::Copied(value.to_owned()),
            ("", _) => return Ok(()),
            (_, "ST" | "COPY") => return Err(format!("#{command} needs a line of its own")),
            _ if is_echo => Origin::Literal(echoed(args)?),
            _ => generator.clone().map_or(Origin::Unknown, |path| {
                let args = args.split_whitespace().map(str::to_owned).collect();
                Origin::Generated(Call { path, args })
            }),
        };
        let args = vec![
            VALIDATED_FILE.to_owned(),
            outline.groups.len().max(1).to_string(),
        ];
        outline.add_test(origin, validator.clone().map(|path| Call { path, args }))
    })?;
    Ok(outline)
}

fn echoed(args: &str) -> Result<String, String> {
    if ["-n", "-e", "-E"].iter().any(|it| args.starts_with(it)) {
        return Err("the options of echo are not supported".to_owned());
    }
    Ok(Vec::from_iter(args.split_whitespace()).join(" ") + "\n")
}

impl Outline {
    pub(super) fn add_test(
        &mut self,
        origin: Origin,
        validator: Option<Call>,
    ) -> Result<(), String> {
        if self.tests.len() == MAX_TESTS {
            return Err(format!("there are more than {MAX_TESTS} tests"));
        }
        let group = self.groups.len().saturating_sub(1);
        self.tests.push(Case {
            origin,
            validator,
            group,
        });
        Ok(())
    }

    pub(super) fn begin_subtask(&mut self, points: &str) -> Result<(), String> {
        if self.groups.is_empty() && !self.tests.is_empty() {
            return Err("there are tests before the first subtask".to_owned());
        }
        if self.groups.len() == MAX_SUBTASKS {
            return Err(format!("there are more than {MAX_SUBTASKS} subtasks"));
        }
        let number = points.parse().ok().filter(is_points);
        let points = number.ok_or_else(|| format!("\"{points}\" is not a number of points"))?;
        self.groups.push(Group {
            name: None,
            points,
            includes: Vec::new(),
        });
        Ok(())
    }

    pub(super) fn name_subtask(&mut self, name: &str) -> Result<(), String> {
        if name.len() > MAX_NAME_BYTES {
            return Err(format!("a name has more than {MAX_NAME_BYTES} bytes"));
        }
        self.current()?.name = (!name.is_empty()).then(|| name.split_whitespace().collect());
        Ok(())
    }

    pub(super) fn include(&mut self, names: &str) -> Result<(), String> {
        let includes = &mut self.current()?.includes;
        includes.extend(names.split_whitespace().map(str::to_owned));
        if includes.len() > MAX_SUBTASKS {
            return Err(format!(
                "a subtask has more than {MAX_SUBTASKS} dependencies"
            ));
        }
        Ok(())
    }

    pub(super) fn current(&mut self) -> Result<&mut Group, String> {
        self.groups
            .last_mut()
            .ok_or_else(|| "this must be inside a subtask".to_owned())
    }
}
