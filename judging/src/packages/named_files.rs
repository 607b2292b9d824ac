//! Reads `input_file` and `output_file` in `problem.yaml`, Gavel's extension for problems whose
//! programs use files instead of the standard streams.

use std::path::Path;

use super::error::PackageError;
use super::fields::Fields;
use super::package::{ProblemKind, ProblemPackage};
use super::tree::{PackageTree, is_name};

/// The limit on the input file and the output file together. The smallest work directory of a
/// sandbox backend holds 256 MiB, and a language's runtime needs some of it.
pub const MAX_IO_FILES_BYTES: u64 = 240 << 20;

/// The valid names of input and output files, for error messages.
pub const IO_FILE_NAME_RULE: &str = "a file name of at most 255 letters, digits, dots, dashes and \
    underscores that does not begin with a dot or dash";

/// Returns whether an input or output file may have this name.
#[must_use]
pub fn is_valid_io_file_name(name: &str) -> bool {
    name.len() <= 255 && is_name(name)
}

/// The names of the files that replace the standard streams.
#[derive(Debug)]
pub(super) struct NamedFiles {
    pub(super) input: Option<String>,
    pub(super) output: Option<String>,
}

impl NamedFiles {
    pub(super) fn read(fields: &Fields<'_>, kind: ProblemKind) -> Result<Self, PackageError> {
        let name = |key| match fields.text(key)? {
            Some(name) if !is_valid_io_file_name(&name) => {
                Err(fields.wrong(key, IO_FILE_NAME_RULE))
            }
            Some(_) if kind.interactive || kind.submit_answer => Err(fields.rule(format!(
                "{key} cannot be used in an interactive or submit-answer problem"
            ))),
            name => Ok(name),
        };
        let input = name("input_file")?;
        let output = name("output_file")?;
        if input.is_some() && input == output {
            return Err(fields.rule("input_file and output_file must differ".to_owned()));
        }
        Ok(Self { input, output })
    }
}

/// Checks that the named files fit into the working directory of each testcase.
pub(super) fn check(tree: &PackageTree, package: &ProblemPackage) -> Result<(), PackageError> {
    let input = package.input_file.as_ref();
    let output = package.output_file.as_ref();
    let broken = |rule| {
        let path = tree.display_path(Path::new("problem.yaml"));
        Err(PackageError::Rule { path, rule })
    };
    if package.function.is_some() && input.or(output).is_some() {
        return broken("a function problem cannot have input_file or output_file".to_owned());
    }
    for testcase in &package.testcases {
        let name = &testcase.name;
        let mut paths = testcase.files.iter().map(|(path, _)| path);
        if let Some(path) = paths.find(|path| package.is_io_file_path(path)) {
            return broken(format!(
                "data/{name}.files/{path} has the name of input_file or output_file"
            ));
        }
        let bytes = input.map_or(0, |_| testcase.input_bytes)
            + output.map_or(0, |_| package.limits.output_bytes);
        if bytes > MAX_IO_FILES_BYTES {
            return broken(format!(
                "input_file and output_file may hold {} MiB together, but need {} MiB for \
                 {name}; the output file counts with limits.output",
                MAX_IO_FILES_BYTES >> 20,
                bytes.div_ceil(1 << 20),
            ));
        }
    }
    Ok(())
}

impl ProblemPackage {
    /// Returns whether a path in a program's working directory is the input file or the output
    /// file, or is below a directory with the name of one.
    #[must_use]
    pub fn is_io_file_path(&self, path: &str) -> bool {
        let first = path.split('/').next();
        first == self.input_file.as_deref() || first == self.output_file.as_deref()
    }
}
