//! Adds code to programs that does at their start what DMOJ's sandbox does for them: it turns off
//! the buffer of standard output, and creates links to the standard streams.

use judging::packages::is_valid_io_file_name;

use super::init::Levels;
use super::programs::c_family;
use crate::model::judging::Grader;
use crate::model::{Content, NamedFile, Problem, Program};
use crate::nodes::{Node, Result};
use crate::source::ProblemDir;

/// The maximum number of `symlinks`.
const MAX_LINKS: usize = 64;

/// What happens before a program starts.
#[derive(Debug)]
struct Launcher {
    is_unbuffered: bool,
    /// The names and targets of links. Neither needs escaping in a string literal.
    links: Vec<(String, &'static str)>,
}

/// Applies `unbuffered` and `symlinks` to submissions.
pub(super) fn read(root: &Node<'_>, cases: &[Levels<'_>], problem: &mut Problem) -> Result<()> {
    if let Some(level) = cases.iter().find_map(|it| it.below_root("symlinks")) {
        return Err(level.unsupported("symlinks", "is set for only some cases"));
    }
    let is_interactive = problem.judging.interactor.is_some();
    let launcher = Launcher {
        is_unbuffered: is_interactive && root.flag("unbuffered")?.unwrap_or(false),
        links: root
            .child("symlinks")?
            .map_or(Ok(Vec::new()), |it| links(&it))?,
    };
    if launcher.is_unbuffered {
        root.warn(
            "unbuffered",
            "applies to C, C++ and Python; other programs must flush",
        );
    }
    if !launcher.links.is_empty() {
        root.warn(
            "symlinks",
            "exist for C, C++ and Python; other programs must use the streams",
        );
        problem.allow_file_writing = true;
    } else if !launcher.is_unbuffered {
        return Ok(());
    }
    let graders = &mut problem.judging.graders;
    if graders.is_empty() {
        graders.extend(["c", "cpp", "python2", "python3"].map(|language| Grader {
            language: language.to_owned(),
            ..Grader::default()
        }));
    }
    for grader in graders {
        if grader.language.starts_with("python") {
            let file = launcher.python("submission.py", "py");
            grader.entry_point = Some(file.name.clone());
            grader.submission_file = Some("submission.py".to_owned());
            grader.files.push(file);
        } else {
            grader.files.push(launcher.c(&grader.language));
        }
    }
    Ok(())
}

/// Turns off the buffer of an interactor.
pub(super) fn unbuffer(source: &ProblemDir, program: &mut Program) {
    let launcher = Launcher {
        is_unbuffered: true,
        links: Vec::new(),
    };
    let main = program.main.clone();
    if let Some(extension) = c_family(&main) {
        let file = launcher.c(extension);
        program.other_sources.push(file.name.clone());
        program.files.push(file);
    } else if let Some((_, extension @ ("py" | "py2" | "py3"))) = main.rsplit_once('.')
        && is_valid_io_file_name(&main)
    {
        let file = launcher.python(&main, extension);
        program.main.clone_from(&file.name);
        program.other_sources.push(main);
        program.files.push(file);
    } else {
        source.warn(&main, "is not run unbuffered, so it must flush its output");
    }
}

fn links(settings: &Node<'_>) -> Result<Vec<(String, &'static str)>> {
    let mut links = Vec::new();
    for name in settings.keys() {
        let target = match settings.required(name)?.as_str() {
            "/dev/stdin" | "/dev/fd/0" | "/proc/self/fd/0" => "/dev/stdin",
            "/dev/stdout" | "/dev/fd/1" | "/proc/self/fd/1" => "/dev/stdout",
            "/dev/stderr" | "/dev/fd/2" | "/proc/self/fd/2" => "/dev/stderr",
            "/dev/null" => "/dev/null",
            _ => return Err(settings.unsupported(name, "does not lead to a standard stream")),
        };
        if !is_valid_io_file_name(name) || links.len() == MAX_LINKS {
            let message = format!("must be one of at most {MAX_LINKS} plain file names");
            return Err(settings.error(name, &message));
        }
        links.push((name.to_owned(), target));
    }
    Ok(links)
}

impl Launcher {
    /// Returns a source for C or C++ that is linked with the program.
    fn c(&self, extension: &str) -> NamedFile {
        let mut text = "#include <stdio.h>\n#include <unistd.h>\n\n\
            __attribute__((constructor(101))) static void launch(void) {\n"
            .to_owned();
        if self.is_unbuffered {
            text += "    setvbuf(stdout, NULL, _IONBF, 0);\n";
        }
        for (name, target) in &self.links {
            text += &format!("    if (symlink(\"{target}\", \"{name}\")) perror(\"{name}\");\n");
        }
        NamedFile::new(
            format!("dmoj_launcher.{extension}"),
            Content::from_bytes(text + "}\n"),
        )
    }

    /// Returns a script for Python 2 and 3 that runs `main` in its own process.
    fn python(&self, main: &str, extension: &str) -> NamedFile {
        let mut text = "import io\nimport os\nimport sys\n\n".to_owned();
        if self.is_unbuffered {
            text += "sys.stdout = os.fdopen(1, 'wb', 0)\nif sys.version_info[0] > 2:\n    \
                sys.stdout = io.TextIOWrapper(sys.stdout, 'utf-8', write_through=True)\n";
        }
        for (name, target) in &self.links {
            text += &format!("os.symlink('{target}', '{name}')\n");
        }
        // Unlike `runpy`, this keeps the globals for threads that outlive the main one.
        text += &format!(
            "__file__ = sys.argv[0] = os.path.join(os.path.dirname(__file__), '{main}')\n\
             del io, os, sys\nexec(compile(open(__file__, 'rb').read(), __file__, 'exec'))\n"
        );
        NamedFile::new(
            format!("dmoj_launcher.{extension}"),
            Content::from_bytes(text),
        )
    }
}
