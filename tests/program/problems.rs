//! Problems: uploads, imports, edits, versions and statements.

pub(crate) mod bad_packages;
pub(crate) mod built_in;
pub(crate) mod conventions;
pub(crate) mod conversions;
pub(crate) mod derived;
pub(crate) mod edits;
pub(crate) mod evidence;
pub(crate) mod formats;
pub(crate) mod functions;
pub(crate) mod gate;
pub(crate) mod of_tenants;
pub(crate) mod plain_folders;
pub(crate) mod problem_imports;
pub(crate) mod real_archives;
pub(crate) mod revised_format;
pub(crate) mod same_answer;
pub(crate) mod statements;
pub(crate) mod subtasks;
pub(crate) mod sync;
pub(crate) mod texts;
pub(crate) mod trials;
pub(crate) mod uploads;
pub(crate) mod verify;
pub(crate) mod versions;
pub(crate) mod ways_in;
