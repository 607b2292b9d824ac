//! Takes the tests from `input/` and `output/`, or describes how to build them.

use super::outline::{Call, Origin, Outline, VALIDATED_FILE};
use crate::model::{
    Answer, Content, GeneratorInvocation, Input, Problem, Test, ValidatorInvocation,
};
use crate::olympiad::Result;
use crate::olympiad::tools::Tools;
use crate::source::ProblemDir;

pub(super) fn add(
    source: &ProblemDir,
    task: &str,
    outline: &Outline,
    problem: &mut Problem,
) -> Result<()> {
    let input_path = |index| format!("input/input{index}.txt");
    // An incomplete directory may be left from another list of tests.
    let is_complete = (0..outline.tests.len()).all(|index| source.is_file(&input_path(index)));
    let mut generators = Tools::default();
    let mut validators = Tools::default();
    for (index, case) in outline.tests.iter().enumerate() {
        let input = match &case.origin {
            Origin::Copied(path) if !is_complete => Input::Given(source.file(path)?),
            Origin::Literal(text) if !is_complete => {
                Input::Given(Content::from_bytes(text.as_str()))
            }
            Origin::Generated(Call { path, args }) if !is_complete => {
                Input::Generated(GeneratorInvocation {
                    generator: generators.call(source, path, args)?,
                    args: args.clone(),
                    ..GeneratorInvocation::default()
                })
            }
            _ => Input::Given(source.find(&input_path(index))?.ok_or_else(|| {
                source.error(
                    &input_path(index),
                    "is missing, and no gen/generator makes it",
                )
            })?),
        };
        if let Origin::Copied(path) = &case.origin {
            source.excuse(path);
        }
        let answer = answer(source, problem, index, is_complete)?;
        let mut test = Test::new(format!("{index:03}"), input, answer);
        if let Some(Call { path, args }) = &case.validator
            && validators.is_usable(source, path)
        {
            let name = outline
                .groups
                .get(case.group)
                .and_then(|group| group.name.clone());
            let env = [
                ("TM_SUBTASK", case.group.to_string()),
                ("TM_TESTCASE", index.to_string()),
                ("TM_SUBTASK_NAME", name.unwrap_or_default()),
            ];
            test.validations.push(ValidatorInvocation {
                validator: validators.call(source, path, args)?,
                args: args.clone(),
                input_file: Some(VALIDATED_FILE.to_owned()),
                env: env.map(|(key, value)| (key.to_owned(), value)).into(),
            });
        }
        if problem.output_only {
            test.answer_name = Some(format!("output_{index:03}.txt"));
            test.public_input = Some(format!("input_{index:03}.txt"));
        }
        problem.tests.push(test);
    }
    problem.generators = generators.read(source, Some(task))?;
    problem.validators = validators.read(source, Some(task))?;
    Ok(())
}

fn answer(source: &ProblemDir, problem: &Problem, index: usize, has_input: bool) -> Result<Answer> {
    if problem.manager.is_some() {
        return Ok(Answer::Given(Content::empty()));
    }
    let path = format!("output/output{index}.txt");
    let can_solve = problem.solutions.iter().any(|solution| solution.is_main);
    match source.find(&path)? {
        Some(content) if has_input || !can_solve => Ok(Answer::Given(content)),
        _ if can_solve => Ok(Answer::Solved),
        _ => Err(source.error(&path, "is missing, and no sol/solution makes it")),
    }
}
